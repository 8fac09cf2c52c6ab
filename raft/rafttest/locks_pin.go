package rafttest

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
	shipped "github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/raft"
)

// pinState is what outlasts the process of a wrapper.
type pinState struct {
	wanted bool       // by a person
	stored raft.Index // the token on the card, which survives a reboot; 0: none
}

// reliesOnPin reports whether the wrapper runs without the cluster.
func (p *wrapper) reliesOnPin() bool {
	return p.loop != nil && p.loop.machine.ReliesOnPin()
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
		if lead == nil || (p.pin.stored == 0 && !p.frozen) {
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
		l := locksOf(lead).locks.Lock(p.held.Name)
		pinned := p.pin.stored != 0 || (l.Pin != 0 && l.Token == p.held.Token)
		if p.stranded && (pinned || (p.frozen && w.ending)) { // the person first switches the original of a clone off
			p.kill()
		}
	}
}

// writePin writes to the card. The process may end before or after the write is durable, and a write
// that reports an error may have reached the card.
func (l *leaseLoop) writePin(token raft.Index) {
	w := l.w
	flush := w.rng.Between(1, Time(w.ttl)/4)
	var err error
	if !w.ending && w.rng.Chance(100) {
		err = errSimulated
	}
	l.after(flush, func() {
		if err == nil || w.rng.Chance(500) {
			w.tracef("%v stores the pin of token %d", l.wrapper, token)
			l.pin.stored = token
		}
		l.after(flush, func() {
			if l.pinned {
				l.confirmed = l.clock() // the pin may have stood in until now
			}
			if err == nil {
				l.pinned = token != 0
			}
			l.step(shipped.PinChanged{Err: err})
		})
	})
}

// askForPin is lock.Agent.Pin.
func (l *leaseLoop) askForPin(a shipped.Pin) {
	held := lock.Held{Name: l.held.Name, Token: raft.Index(a.Token)}
	l.ask(cmp.Or(a.Timeout, l.w.ttl), shipped.Pinned{Reply: noReply}, func(d *lockDevice, answer func(shipped.Event)) {
		if !d.holder.Claim(held, l.n.now()) {
			answer(shipped.Pinned{Reply: lostReply})
			return
		}
		command, err := lock.Pin(held, l.n.ID, d.start)
		op := l.w.proposeLock(l.n, command, err)
		op.Then = func() {
			if op.done() {
				l.w.stats.Pins++
				answer(shipped.Pinned{})
			} else if op.Outcome == Committed {
				answer(shipped.Pinned{Reply: lostReply})
			}
		}
		op.Then() // with a single voter, the outcome is immediate
	})
}

// unpin proposes an unpin, which may be under way for long after its caller gave up.
func (l *leaseLoop) unpin(pin raft.Index) {
	w := l.w
	w.stats.Unpins++
	delay := Time(1)
	if !w.ending && w.rng.Chance(500) {
		delay = w.rng.Between(1, 3*Time(w.ttl))
	}
	command, err := lock.Unpin(l.held.Name, pin, l.n.ID)
	w.clock.after(delay, func() {
		w.tracef("%v removes pin %d", l.wrapper, pin)
		w.proposeLock(l.n, command, err)
	})
	l.answerIn(Tick, shipped.PinChanged{Err: errSimulated})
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
