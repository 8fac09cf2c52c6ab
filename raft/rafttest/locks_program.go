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
	p.frozen = false
	p.mustBeAlone()
	if at := w.lostAt[p.held.Name]; at != 0 {
		w.stats.TakenAfter = max(w.stats.TakenAfter, int((w.clock.now-at)/Tick))
		delete(w.lostAt, p.held.Name)
	}
	p.stubborn = w.rng.Chance(300)
	if w.rng.Chance(300) && !w.calm {
		p.endIn(w.rng.Between(1, 200*Tick), ownEnd)
	}
}

// runs reports whether the wrapper has a program that is not frozen.
func (p *wrapper) runs() bool { return p.program != 0 && !p.frozen }

// mustBeAlone checks a program that starts or thaws.
func (p *wrapper) mustBeAlone() {
	w := p.w
	for _, o := range w.wrappers {
		if o != p && o.held.Name == p.held.Name && o.runs() {
			w.violate("one program", "%v runs program %d, and program %d of %v runs", p, p.program, o.program, o)
		}
	}
	if newest := w.newest[p.held.Name]; p.held.Token < newest {
		w.violate("no program runs after its successor", "%v runs with token %d, after token %d", p, p.held.Token, newest)
	}
	w.newest[p.held.Name] = p.held.Token
}

// freeze stops the program, which keeps its processes.
func (p *wrapper) freeze(cause string) {
	if p.runs() {
		p.mustBeInTime(cause)
		p.frozen = true
	}
}

// thaw continues a frozen program, unless its term has passed.
func (p *wrapper) thaw() {
	if p.program != 0 && p.frozen && p.clock() < p.term.KillAt {
		p.w.tracef("program %d of %v thaws", p.program, p)
		p.w.stats.Thawed++
		p.frozen = false
		p.mustBeAlone()
	}
}

// ownEnd is the cause of the end of a program that nobody has ended.
const ownEnd = "its own end"

// endIn ends the present program after a time, unless it ends before, and tells the wrapper.
func (p *wrapper) endIn(d Time, cause string) {
	program := p.program
	p.w.clock.after(d, func() {
		if program == 0 || p.program != program || (cause == ownEnd && p.w.calm) || (p.frozen && cause != "SIGKILL") {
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
	if p.runs() {
		p.mustBeInTime(cause)
	}
	p.program = 0
	p.survivor = 0
}

// mustBeInTime checks a program that ends or freezes.
func (p *wrapper) mustBeInTime(cause string) {
	w := p.w
	w.tracef("program %d of %v is stopped by %s", p.program, p, cause)
	if w.clock.now > p.owns+2 {
		w.violate("a program ends before the deadline", "%v: program %d ended by %s at %d, and owned its lock until %d", p, p.program, cause, w.clock.now, p.owns)
	}
	if w.calm && cause != ownEnd {
		w.stats.Lost++
	}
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
		late = p.w.rng.Between(0, Time(p.leaseTime())/55)
	}
	p.w.clock.after(p.until(at)+late, func() {
		if p.program != program || p.killer != killer {
			return
		}
		p.w.stats.Guarded++
		if p.term.Freeze && !p.watchdog {
			p.freeze("the freeze of the guard")
			return
		}
		p.ended("the guard")
		if p.watchdog || p.loop == nil {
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
			p.survivor = 0
			p.restart()
		}
	}
}
