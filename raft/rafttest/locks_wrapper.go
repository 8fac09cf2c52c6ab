package rafttest

import (
	"cmp"
	"fmt"

	"github.com/edgeraft/edgeraft/app/lock"
	shipped "github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/raft"
)

// wrapper is a process that waits for a lock, runs a program and releases the
// lock. Its loop decides all that.
type wrapper struct {
	w      *lockWorld
	id     int
	n      *Node
	loop   *leaseLoop // nil between two processes
	held   lock.Held
	run    int  // distinguishes outdated plans
	paused Time // the process is stopped until this time
	owns   Time // in global time: the wrapper owns the lock until then, as far as it knows
	// stranded: a clone has replaced the agent. The wrapper and its program remain on
	// the original, and get no more answers.
	stranded bool
	pin      pinState

	// freezes: a person has given --freeze. term is the last one that the guard has got.
	freezes bool
	term    shipped.Term

	// asksFor is the short lease that the wrapper asks for, and lease that of its last lock. 0 is none.
	asksFor, lease raft.Time

	// broken: each start of the program fails, and no inspection sees why. workedLast is on the card.
	broken, workedLast bool
	reported           string // the last state that the agent has got

	frozen   bool
	survivor raft.Index // the token of a program that has outlasted its wrapper, or 0
	program  int        // number of the running program, 0 for none
	stubborn bool       // the program ignores SIGTERM
	// watchdog: the guard process hangs whenever the wrapper does, so only the service
	// manager's watchdog kills the program.
	watchdog bool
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

// start starts the process.
func (p *wrapper) start() {
	p.forget()
	if p.survivor == 0 {
		p.program = 0
		p.stranded = false
	}
	p.loop = &leaseLoop{wrapper: p}
	p.loop.begin()
}

// forget ends the process.
func (p *wrapper) forget() {
	p.run++
	if p.survivor == 0 {
		p.held.Token = 0
		p.owns = 0
	}
	p.loop = nil
}

// restart starts the process again after a while.
func (p *wrapper) restart() {
	p.forget()
	run := p.run
	p.w.clock.after(p.w.rng.Between(1, 20*Tick), func() {
		if p.run == run {
			p.paused = 0
			p.start()
		}
	})
}

// leaseTime returns the time after a renewal before which no other device may get the lock.
func (p *wrapper) leaseTime() raft.Time { return cmp.Or(p.lease, p.w.ttl) }

// ownUntil notes that the wrapper acts as the owner until a time of its clock.
func (p *wrapper) ownUntil(deadline raft.Time) {
	w := p.w
	if deadline <= p.clock() {
		return
	}
	p.owns = w.clock.now + p.until(deadline)
	for _, o := range w.wrappers {
		if o != p && o.held.Name == p.held.Name && o.owns > w.clock.now {
			w.violate("one owner", "%v (token %d) and %v (token %d, until %d) own lock %s", p, p.held.Token, o, o.held.Token, o.owns, p.held.Name)
		}
	}
}

// kill ends only the wrapper. With a watchdog, its program continues until the
// watchdog ends it. A guard ends it at once.
func (p *wrapper) kill() {
	p.w.tracef("%v is killed", p)
	p.disconnected()
	p.run++
	p.loop = nil
	switch {
	case p.program == 0:
		p.restart()
	case !p.watchdog && p.term.Freeze && !p.w.ending:
		p.survivor = p.held.Token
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
