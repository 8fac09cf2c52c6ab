package rafttest

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// wrapper is a process that waits for a lock, runs a program and releases the
// lock.
type wrapper struct {
	w      *lockWorld
	id     int
	n      *Node
	held   lock.Held
	run    int  // distinguishes outdated plans
	paused Time // the process is stopped until this time
	tenure *lock.Tenure
	owns   Time // in global time: the wrapper owns the lock until then, as far as it knows
	// patient: the wrapper continues to ask after any silence, like a client of the
	// socket that only looks at the answers. While its agent does not restart, the
	// rules of the leader alone must be safe for such a client.
	patient bool
	// stranded: a clone has replaced the agent. The wrapper and its program remain on
	// the original, and get no more answers.
	stranded bool
	// old: the wrapper has the timing of release 9c539d0.
	old bool
	pin pinState

	program  int // number of the running program, 0 for none
	starting bool
	stubborn bool // the program ignores SIGTERM
	// watchdog: the service manager kills the program if the wrapper does not reset
	// the watchdog for a part of the TTL. Otherwise a guard process kills it at
	// lock.Tenure.GuardAt.
	watchdog bool
	fed      raft.Time
	killer   int // distinguishes outdated plans of the guard
}

func (p *wrapper) String() string { return fmt.Sprintf("wrapper %d on %v", p.id, p.n) }

// clock returns the device's CLOCK_BOOTTIME, which is the same for all its
// processes and survives their restarts.
func (p *wrapper) clock() raft.Time { return raft.Time(p.w.clock.now * Tick / p.n.tickLen) }

// real returns the global time that a duration on n's clock takes.
func (n *Node) real(t raft.Time) Time { return Time(t)*n.tickLen/Tick + 1 }

// until returns the global time until the device's clock shows t.
func (p *wrapper) until(t raft.Time) Time { return p.n.real(max(t, p.clock()) - p.clock()) }

// after runs do in the wrapper's process after d, or later if the process is
// stopped.
func (p *wrapper) after(d Time, do func()) {
	run := p.run
	var attempt func()
	attempt = func() {
		switch {
		case run != p.run:
		case p.paused > p.w.clock.now:
			p.w.clock.at(p.paused, attempt)
		default:
			do()
		}
	}
	p.w.clock.after(d, attempt)
}

// call sends a request to the agent. The answer may be late or never come.
func (p *wrapper) call(request func(d *lockDevice, reply func(func()))) {
	n, boot := p.n, p.n.boot
	var arrive func()
	arrive = func() {
		switch {
		case n.core == nil || n.boot != boot || p.stranded: // the connection broke
		case n.paused > p.w.clock.now:
			p.w.clock.at(n.paused, arrive)
		default:
			request(locksOf(n), func(do func()) { p.after(p.w.rng.Between(1, Tick/10), do) })
		}
	}
	p.w.clock.after(p.w.rng.Between(1, Tick/10), arrive)
}

// start starts to wait for the lock.
func (p *wrapper) start() {
	p.run++
	p.held.Token, p.tenure, p.owns, p.program, p.starting = 0, nil, 0, 0, false
	p.stranded = false
	if p.resumePin() {
		return
	}
	p.want()
}

// restart starts the process again after a while.
func (p *wrapper) restart() {
	p.run++
	p.held.Token, p.tenure, p.owns = 0, nil, 0
	run := p.run
	p.w.clock.after(p.w.rng.Between(1, 20*Tick), func() {
		if p.run == run {
			p.paused = 0
			p.start()
		}
	})
}

// want asks the agent for the lock regularly.
func (p *wrapper) want() {
	if p.tenure != nil {
		return
	}
	asked := p.clock()
	p.call(func(_ *lockDevice, reply func(func())) {
		p.w.acquire(p.n, p.held.Name, func(token raft.Index) {
			reply(func() {
				if p.tenure == nil {
					p.held.Token, p.tenure = token, p.newTenure(asked)
					p.renew()
				}
			})
		})
	})
	p.after(p.n.real(p.w.ttl/4), p.want)
}

func (p *wrapper) newTenure(asked raft.Time) *lock.Tenure {
	tenure := lock.NewTenure(asked, p.w.ttl)
	if p.old {
		return tenure
	}
	return tenure.Killable()
}

// renew asks the agent whether the lock is still held, and repeats this
// regularly.
func (p *wrapper) renew() {
	if p.tenure == nil || !p.act() || !p.patient && p.tenure.Phase(p.clock()) >= lock.Stopping {
		return
	}
	w, held, asked := p.w, p.held, p.clock()
	p.call(func(d *lockDevice, reply func(func())) {
		answer := func(holds bool) {
			pin := d.locks.Lock(held.Name).Pin
			reply(func() {
				if !holds && p.pin.relied {
					p.confirmPin()
					return
				}
				if holds {
					p.tendPin(asked, pin)
				}
				p.answered(held, asked, holds)
			})
		}
		if !d.holder.Claim(held, p.n.now()) {
			answer(false)
			return
		}
		boot, r := p.n.boot, w.Read(p.n.Index)
		if r == nil {
			return
		}
		r.Then = func() {
			if p.n.boot == boot {
				answer(d.holder.Holds(held))
			}
		}
		if r.Done { // with a single voter, the answer is immediate
			r.Then()
		}
		w.stall(p, 20)
	})
	p.renewLater()
	if p.pin.relied { // the worst case: a renewal fails at once, and the pin stands in
		p.answered(held, asked, true)
	}
}

// renewLater asks again after a part of the TTL, or soon if the connection to
// the agent breaks.
func (p *wrapper) renewLater() {
	boot, waited := p.n.boot, 0
	const steps = 4
	step := p.n.real(p.w.ttl / lock.SteadyRenewalsPerTTL / steps)
	if p.old {
		step = p.n.real(p.w.ttl / lock.RenewalsPerTTL / steps)
	}
	var wait func()
	wait = func() {
		if waited++; waited == steps || p.n.boot != boot || p.n.core == nil {
			p.renew()
			return
		}
		p.after(step, wait)
	}
	p.after(step, wait)
}

func (p *wrapper) answered(held lock.Held, asked raft.Time, holds bool) {
	w := p.w
	if p.patient && holds && p.held == held {
		p.tenure = p.newTenure(asked)
	}
	switch {
	case p.tenure == nil || p.held != held:
		return
	case !holds:
		p.tenure.Lost()
	case p.tenure.Renewed(asked, p.clock()) == lock.Running:
		w.stats.Renewals++
		p.owns = w.clock.now + p.until(p.tenure.Deadline())
		for _, o := range w.wrappers {
			if o != p && o.held.Name == p.held.Name && o.owns > w.clock.now {
				w.violate("one owner", "%v (token %d) and %v (token %d, until %d) own lock %s", p, p.held.Token, o, o.held.Token, o.owns, p.held.Name)
			}
		}
	}
	if p.act() {
		p.after(p.until(p.tenure.Next()), func() { p.act() })
	}
}

// act does the work of the current phase, and reports whether the tenure
// continues.
func (p *wrapper) act() bool {
	if p.tenure == nil {
		return false
	}
	switch p.tenure.Phase(p.clock()) {
	case lock.Running:
		if p.program == 0 && !p.starting {
			p.launch()
		}
		p.arm()
	case lock.Stopping:
		p.terminate()
		p.after(p.until(p.tenure.Next()), func() { p.act() })
	case lock.Over:
		if p.program != 0 {
			p.w.stats.Killed++
		}
		p.ended("SIGKILL")
		if p.patient {
			return true
		}
		p.release()
		return false
	}
	return true
}

// terminate sends SIGTERM.
func (p *wrapper) terminate() {
	program := p.program
	if p.stubborn || program == 0 {
		return
	}
	p.w.clock.after(p.w.rng.Between(1, Time(p.w.ttl)/5), func() {
		if p.program == program {
			p.ended("SIGTERM")
			p.after(0, p.release)
		}
	})
}

// release releases the lock after the program has ended.
func (p *wrapper) release() {
	if p.pin.stored != 0 {
		p.restart()
		return
	}
	w, held := p.w, p.held
	p.call(func(d *lockDevice, _ func(func())) {
		if d.locks.Lock(held.Name).Pin == 0 && d.holder.Release(held, p.n.now()) {
			command, err := lock.Release(0, held)
			w.proposeLock(p.n, command, err)
		}
	})
	p.restart()
}

// kill ends only the wrapper. With a watchdog, its program continues until the
// watchdog ends it. A guard ends it at once.
func (p *wrapper) kill() {
	p.w.tracef("%v is killed", p)
	p.disconnected()
	p.run++
	switch {
	case p.program == 0:
		p.restart()
	case !p.watchdog:
		p.w.stats.Guarded++
		p.ended("the guard, as the wrapper is dead")
		p.restart()
	}
}

// disconnected is the agent's reaction when a wrapper disconnects. The agent
// does nothing, because the program may still run.
func (p *wrapper) disconnected() {}
