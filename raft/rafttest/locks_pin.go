package rafttest

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// pinState is a wrapper's part in the protocol of pins, as in
// internal/service/runner/pin.go.
type pinState struct {
	wanted bool       // by a person
	stored raft.Index // the token on the card, which survives a reboot; 0: none

	relied  bool // the pin stands in for renewals
	busy    bool // a step is under way
	givenUp raft.Time
}

// planPin lets a person pin and unpin running programs.
func (w *lockWorld) planPin() {
	w.during(1+w.rng.Intn(w.ttlTicks()), func() {
		for _, p := range w.wrappers {
			p.pin.wanted = (p.program != 0 || p.pin.stored != 0) && w.rng.Chance(600)
		}
		w.evictOrphans()
		w.planPin()
	})
}

// endPins unpins all locks for the rest of the run. A removed device cannot unpin, so
// the person ends its program, and leaves its pin to evictOrphans.
func (w *lockWorld) endPins() {
	lead := w.Leader()
	for _, p := range w.wrappers {
		p.pin.wanted = false
		if lead == nil || p.pin.stored == 0 {
			continue
		}
		if _, member := lead.Status().Config.Member(p.n.ID); !member {
			p.pin.stored = 0
			p.kill()
		}
	}
	w.evictOrphans()
	w.After(w.ttlTicks(), w.endPins)
}

// evictOrphans acts as the person who removes a pin that no wrapper knows. A crash
// between a command and the card leaves such a pin.
func (w *lockWorld) evictOrphans() {
	lead := w.Leader()
	if lead == nil {
		return
	}
	for _, l := range locksOf(lead).locks.Locks() {
		knows := func(p *wrapper) bool { return p.held.Token == l.Token || p.pin.stored == l.Token }
		if l.Pin != 0 && !slices.ContainsFunc(w.wrappers, knows) {
			command, err := lock.Unpin(l.Name, l.Pin, l.Owner)
			w.proposeLock(lead, command, err)
		}
	}
	for _, p := range w.wrappers {
		if p.stranded && p.pin.stored != 0 { // the person switches the original of a clone off
			p.kill()
		}
	}
}

// resumePin starts with a stored pin, and reports whether there is one. It takes the
// worst case, in which the cluster does not answer before the program starts.
func (p *wrapper) resumePin() bool {
	p.pin = pinState{wanted: p.pin.wanted, stored: p.pin.stored, relied: p.pin.stored != 0}
	if !p.pin.relied {
		return false
	}
	p.w.stats.Resumed++
	p.held.Token = p.pin.stored
	p.tenure = p.newTenure(p.clock())
	p.confirmPin()
	p.renew()
	return true
}

// confirmPin tells the cluster of this boot, and gives up a pin that is lost.
func (p *wrapper) confirmPin() {
	p.askForPin(func(pinned bool) {
		if !pinned {
			p.pin.relied = false
			p.pin.stored = 0
		}
	})
}

// tendPin takes the next step after a confirmed renewal, whose answer had this pin.
func (p *wrapper) tendPin(asked raft.Time, pin raft.Index) {
	switch s := &p.pin; {
	case s.busy || p.tenure == nil:
	case s.wanted && !s.relied:
		p.takePin()
	case !s.wanted && s.relied:
		p.storePin(0)
	case !s.wanted && pin != 0 && asked > s.givenUp:
		p.unpin(pin)
	}
}

func (p *wrapper) takePin() {
	p.pin.busy = true
	waiting := true
	end := func(pinned bool) {
		if !waiting {
			return
		}
		waiting = false
		p.pin.busy = false
		if pinned {
			p.w.stats.Pins++
			p.storePin(p.held.Token)
		}
	}
	p.askForPin(end)
	p.after(Time(p.w.ttl), func() { end(false) })
}

// storePin writes to the card. The process may end before or after the write is durable.
func (p *wrapper) storePin(token raft.Index) {
	p.pin.busy = true
	flush := p.w.rng.Between(1, Time(p.w.ttl)/4)
	p.after(flush, func() {
		p.w.tracef("%v stores the pin of token %d", p, token)
		p.pin.stored = token
		p.after(flush, func() {
			p.pin.busy = false
			p.pin.relied = token != 0
			p.pin.givenUp = p.clock()
		})
	})
}

// askForPin is lock.Agent.Pin. It calls then only with a certain outcome.
func (p *wrapper) askForPin(then func(pinned bool)) {
	held := p.held
	run := p.run
	p.call(func(d *lockDevice, reply func(func())) {
		answer := func(pinned bool) {
			if p.run == run {
				reply(func() { then(pinned) })
			}
		}
		if !d.holder.Claim(held, p.n.now()) {
			answer(false)
			return
		}
		command, err := lock.Pin(held, p.n.ID, d.start)
		op := p.w.proposeLock(p.n, command, err)
		op.Then = func() {
			if op.Outcome == Committed {
				answer(op.done())
			}
		}
		op.Then() // with a single voter, the outcome is immediate
	})
}

// unpin proposes an unpin, which may be under way for long after its caller gave up.
func (p *wrapper) unpin(pin raft.Index) {
	w := p.w
	w.stats.Unpins++
	delay := Time(1)
	if !w.ending && w.rng.Chance(500) {
		delay = w.rng.Between(1, 3*Time(w.ttl))
	}
	command, err := lock.Unpin(p.held.Name, pin, p.n.ID)
	w.clock.after(delay, func() {
		w.tracef("%v removes pin %d", p, pin)
		w.proposeLock(p.n, command, err)
	})
}

// checkPins checks what allows a start without the cluster: a stored pin is in force.
func (w *lockWorld) checkPins() {
	w.After(1, w.checkPins)
	lead := w.Leader()
	if lead == nil || raft.Index(len(lead.Applied)) < w.check.committed.last() {
		return
	}
	for _, p := range w.wrappers {
		if l := locksOf(lead).locks.Lock(p.held.Name); p.pin.stored != 0 && (l.Pin == 0 || l.Owner != p.n.ID || l.Token != p.pin.stored) {
			w.violate("a stored pin is in force", "%v has stored token %d, and the lock is %+v", p, p.pin.stored, l)
		}
	}
}
