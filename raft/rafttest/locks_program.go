package rafttest

import "github.com/edgeraft/edgeraft/raft"

// startDelay returns the time that the start of a program takes. The wrapper may stall between
// its check of the clock and the start.
func (p *wrapper) startDelay() Time {
	w := p.w
	if !w.rng.Chance(100) || w.calm {
		return 1
	}
	d := w.rng.Between(1, Time(w.ttl)/5)
	p.paused = max(p.paused, w.clock.now+d)
	return d
}

// started handles the start of the program.
func (p *wrapper) started() {
	w := p.w
	w.stats.Starts++
	w.programs++
	p.program = w.programs
	w.tracef("%v starts program %d with token %d", p, p.program, p.held.Token)
	for _, o := range w.wrappers {
		if o != p && o.held.Name == p.held.Name && o.program != 0 {
			w.violate("one program", "%v starts program %d, and program %d of %v runs", p, p.program, o.program, o)
		}
	}
	if at := w.lostAt[p.held.Name]; at != 0 {
		w.stats.TakenAfter = max(w.stats.TakenAfter, int((w.clock.now-at)/Tick))
		delete(w.lostAt, p.held.Name)
	}
	p.stubborn = w.rng.Chance(300)
	if w.rng.Chance(300) && !w.calm {
		p.endIn(w.rng.Between(1, 200*Tick), ownEnd)
	}
}

// ownEnd is the cause of the end of a program that nobody has ended.
const ownEnd = "its own end"

// endIn ends the present program after a time, unless it ends before, and tells the wrapper.
func (p *wrapper) endIn(d Time, cause string) {
	program := p.program
	p.w.clock.after(d, func() {
		if program == 0 || p.program != program || (cause == ownEnd && p.w.calm) {
			return
		}
		p.ended(cause)
		if p.loop == nil {
			p.restart() // it was killed
			return
		}
		p.after(0, p.loop.exited)
	})
}

// terminate sends SIGTERM.
func (p *wrapper) terminate() {
	if !p.stubborn {
		p.endIn(p.w.rng.Between(1, Time(p.w.ttl)/5), "SIGTERM")
	}
}

// ended handles the end of the program.
func (p *wrapper) ended(cause string) {
	w := p.w
	if p.program == 0 {
		return
	}
	w.tracef("program %d of %v ends by %s", p.program, p, cause)
	if w.clock.now > p.owns+2 {
		w.violate("a program ends before the deadline", "%v: program %d ended by %s at %d, and owned its lock until %d", p, p.program, cause, w.clock.now, p.owns)
	}
	if w.calm && cause != ownEnd {
		w.stats.Lost++
	}
	p.program = 0
}

// arm sets the time at which the program is killed even if the wrapper hangs.
// Either the watchdog of the service manager kills it, or the guard process.
func (p *wrapper) arm(at raft.Time) {
	if p.program == 0 {
		return
	}
	p.killer++
	killer, program := p.killer, p.program
	var late Time
	if p.watchdog {
		late = p.w.rng.Between(0, Time(p.w.ttl)/55)
	}
	p.w.clock.after(p.until(at)+late, func() {
		if p.program != program || p.killer != killer {
			return
		}
		p.w.stats.Guarded++
		p.ended("the guard")
		if p.watchdog || p.old || p.loop == nil {
			p.restart() // the watchdog also kills the wrapper
			return
		}
		p.after(0, p.loop.exited)
	})
}

// powerOff ends all processes of a device except the agent.
func (w *lockWorld) powerOff(n *Node) {
	w.boots[n]++
	for _, p := range w.wrappers {
		if p.n == n {
			p.program, p.paused = 0, 0
			p.restart()
		}
	}
}
