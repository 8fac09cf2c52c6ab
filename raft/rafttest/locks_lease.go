package rafttest

import (
	"errors"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	shipped "github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/raft"
)

// longestBackoff is the longest pause before the restart of a program, in ticks.
const longestBackoff = int(60_000 / Tick)

var (
	errSimulated = errors.New("simulated failure")
	noReply      = shipped.Reply{Err: errSimulated}
	lostReply    = shipped.Reply{Err: lock.ErrLost, Code: api.CodeLockLost}
	heldReply    = shipped.Reply{Err: lock.ErrNotFree, Code: api.CodeLockHeld}
)

// leaseLoop drives the shipped lease.Machine, as package runner does, and decides nothing. Unlike there,
// no request blocks, so events also arrive in orders that the product makes rare.
type leaseLoop struct {
	*wrapper
	machine *shipped.Machine
	wakeAt  raft.Time   // of the planned Tick
	beats   int         // distinguishes outdated beats
	open    []*openCall // calls of the agent

	// What the invariants need.
	confirmed raft.Time // the start of the last renewal that the cluster has confirmed, or 0
	pinned    bool      // the machine knows that its pin is on the card
}

// openCall is a request that waits for the agent. Its first outcome counts.
type openCall struct {
	boot   uint64 // of the agent
	failed shipped.Event
}

func (l *leaseLoop) String() string { return l.machine.State().String() }

// isLeaving reports whether the program of a wrapper is about to end.
func (p *wrapper) isLeaving() bool {
	return p.loop != nil && p.loop.machine.State() > shipped.Running
}

func (l *leaseLoop) begin() {
	rng := l.w.rng
	l.machine = shipped.New(shipped.Config{
		Name: l.held.Name, Wait: shipped.Forever, StopTimeout: l.w.ttl, Pins: true,
		Restart: rng.Chance(500) || l.broken, Data: rng.Chance(500), SureKill: !l.watchdog && rng.Chance(500),
	})
	l.pinned = l.pin.stored != 0
	if l.pinned {
		l.w.stats.Resumed++
	}
	begin := shipped.Begin{Pinned: l.lock(l.pin.stored), Survivor: l.lock(l.survivor), KillAt: l.term.KillAt}
	if l.survivor != 0 {
		l.w.stats.Adopted++
	}
	l.survivor = 0
	l.step(begin)
}

// stop is SIGTERM for the wrapper.
func (l *leaseLoop) stop() { l.step(shipped.Stop{Cause: errSimulated}) }

// exited says that the program has ended.
func (l *leaseLoop) exited() { l.step(shipped.Exited{Code: 1}) }

func (l *leaseLoop) lock(token raft.Index) api.Lock {
	return api.Lock{Name: l.held.Name, Token: uint64(token), TTLMS: int64(l.w.ttl), LeaseMS: int64(l.lease)}
}

func (l *leaseLoop) step(e shipped.Event) {
	if l.loop != l {
		return
	}
	before := l.machine.State()
	actions := l.machine.Step(l.clock(), e)
	if after := l.machine.State(); after != before {
		l.w.tracef("%v is %v after %T%+[3]v", l.wrapper, after, e)
	}
	for _, a := range actions {
		l.carryOut(a)
	}
	// A Tick that comes early does no harm, so a plan is only replaced by an earlier one.
	if next := l.machine.Next(); next != 0 && (l.wakeAt == 0 || next < l.wakeAt) && l.loop == l {
		l.wakeAt = next
		l.after(l.until(next), func() {
			if l.wakeAt == next {
				l.wakeAt = 0
				l.step(shipped.Tick{})
			}
		})
	}
}

func (l *leaseLoop) carryOut(action shipped.Action) {
	w := l.w
	switch a := action.(type) {
	case shipped.Survey:
		l.survey()
	case shipped.Acquire:
		l.acquire(a.Priority)
	case shipped.Report:
		l.reported = a.State
	case shipped.Hold:
		l.held.Token = raft.Index(a.Lock.Token)
		l.lease = raft.Time(a.Lock.LeaseMS)
		l.confirmed = 0
		l.beat(a.BeatEvery)
	case shipped.Renew:
		l.renew(a)
	case shipped.Cancel:
		l.beats++
		l.failCalls(func(*openCall) bool { return true })
	case shipped.Release:
		l.release(raft.Index(a.Token))
	case shipped.Finish:
		l.mustHaveEnded("ends")
		l.restart()

	case shipped.Pin:
		l.askForPin(a)
	case shipped.StorePin:
		l.writePin(l.held.Token)
	case shipped.ForgetPin:
		l.writePin(0)
	case shipped.Unpin:
		l.unpin(raft.Index(a.Number))

	case shipped.Prepare:
		l.answerIn(l.workTime(), shipped.Prepared{Err: l.mishap(50)})
	case shipped.Approach:
		l.answerIn(1, shipped.Approached{Near: w.rng.Chance(300)})
	case shipped.ReadRevision:
		l.mustHaveEnded("saves the files")
		l.answerIn(l.workTime(), shipped.RevisionRead{})
	case shipped.Send:
		l.answerIn(l.workTime(), shipped.Sent{})

	case shipped.Start:
		l.start(a.Term)
	case shipped.Extend:
		l.extend(a.Term)
	case shipped.Pause:
		l.freeze("a pause")
	case shipped.Resume:
		l.extend(a.Term)
	case shipped.Watchdog:
		l.setWatchdog(a.At)
	case shipped.Terminate:
		l.terminate()
	case shipped.Kill:
		w.stats.Killed++
		l.endIn(w.rng.Between(1, Time(l.leaseTime())/50), "SIGKILL")
	case shipped.Assess:
		l.answerIn(1, shipped.Assessed{Fit: w.rng.Chance(800) || l.broken})
	}
}

func (l *leaseLoop) answerIn(d Time, e shipped.Event) { l.after(d, func() { l.step(e) }) }

// mishap returns an error now and then while there are faults.
func (l *leaseLoop) mishap(permille int) error {
	if !l.w.ending && l.w.rng.Chance(permille) {
		return errSimulated
	}
	return nil
}

// workTime returns the time for work on the card.
func (l *leaseLoop) workTime() Time {
	if l.mishap(200) != nil {
		return l.w.rng.Between(1, Time(l.w.ttl))
	}
	return 1
}

func (l *leaseLoop) beat(every raft.Time) {
	beats := l.beats
	l.after(l.n.real(every), func() {
		if l.beats != beats {
			return
		}
		l.beat(every)
		l.failCalls(func(c *openCall) bool { return !l.stranded && (l.n.core == nil || l.n.boot != c.boot) })
		l.step(shipped.Beat{})
	})
}

// ask calls the agent. The machine gets the event failed if the agent is away, or after the timeout.
func (l *leaseLoop) ask(timeout raft.Time, failed shipped.Event, request func(*lockDevice, func(shipped.Event))) {
	c := &openCall{boot: l.n.boot, failed: failed}
	l.open = append(l.open, c)
	settle := func(e shipped.Event) {
		if i := slices.Index(l.open, c); i >= 0 {
			l.open = slices.Delete(l.open, i, i+1)
			l.step(e)
		}
	}
	if l.n.core == nil {
		timeout = 0
	}
	l.after(l.n.real(timeout), func() { settle(failed) })
	l.call(func(d *lockDevice, reply func(func())) {
		request(d, func(e shipped.Event) {
			reply(func() { settle(e) })
		})
	})
}

func (l *leaseLoop) failCalls(broken func(*openCall) bool) {
	l.open = slices.DeleteFunc(l.open, func(c *openCall) bool {
		if !broken(c) {
			return false
		}
		l.answerIn(1, c.failed)
		return true
	})
}

func (l *leaseLoop) survey() {
	l.pin.stored = 0 // the supervisor gives up a pin whose write has failed
	if l.stranded {
		l.restart() // a person switches the original of a clone off
		return
	}
	fails := slices.ContainsFunc(l.w.wrappers, func(p *wrapper) bool { return p.reported == api.ServiceFailing })
	l.answerIn(1, shipped.Surveyed{Fallback: l.workedLast && fails})
}

func (l *leaseLoop) acquire(priority string) {
	l.ask(l.w.ttl, shipped.Acquired{Reply: noReply}, func(_ *lockDevice, answer func(shipped.Event)) {
		l.w.acquire(l.n, l.held.Name, l.asksFor, priority, func(taken lock.Lock) {
			if taken.Token == 0 {
				answer(shipped.Acquired{Reply: heldReply})
				return
			}
			acquired := shipped.Acquired{Lock: l.lock(taken.Token)}
			acquired.Lock.LeaseMS = int64(taken.Lease)
			answer(acquired)
		})
	})
}

func (l *leaseLoop) renew(a shipped.Renew) {
	renew := l.w.renew
	if a.Late {
		renew = l.w.renewLate
	}
	held := l.held
	asked := l.clock()
	l.ask(a.Timeout, shipped.Renewed{Reply: noReply}, func(d *lockDevice, answer func(shipped.Event)) {
		renew(l.wrapper, held, func(holds bool) {
			if !holds {
				answer(shipped.Renewed{Reply: lostReply})
				return
			}
			l.confirmed = max(l.confirmed, asked)
			renewed := shipped.Renewed{PinWanted: l.pin.wanted, Freeze: l.freezes}
			renewed.Lock.Pin = uint64(d.locks.Lock(held.Name).Pin)
			if l.mishap(5) != nil {
				renewed.Lock.Successor = "another device"
			}
			answer(renewed)
		})
	})
}

func (l *leaseLoop) release(token raft.Index) {
	l.mustHaveEnded("releases the lock")
	l.owns = 0
	l.held.Token = 0
	held := lock.Held{Name: l.held.Name, Token: token}
	l.ask(l.w.ttl/4, shipped.Released{Err: errSimulated}, func(_ *lockDevice, answer func(shipped.Event)) {
		l.w.release(l.n, held)
		answer(shipped.Released{})
	})
}

func (l *leaseLoop) mustHaveEnded(before string) {
	if l.program != 0 {
		l.w.violate("the program ends first", "%v %s, and program %d runs", l.wrapper, before, l.program)
	}
}

// start has the guard start the program, unless its time has passed.
func (l *leaseLoop) start(term shipped.Term) {
	l.mustHaveEnded("starts another")
	if l.mishap(30) != nil || l.broken {
		l.answerIn(1, shipped.Started{Err: errSimulated})
		return
	}
	l.own(term)
	l.w.clock.after(l.startDelay(), func() {
		if l.loop != l {
			return
		}
		l.answerIn(0, shipped.Started{})
		if l.clock() >= term.KillAt {
			l.after(1, l.exited)
			return
		}
		l.started()
		l.arm(term.KillAt)
		l.answerIn(0, shipped.Progressed{Up: true})
	})
}

func (l *leaseLoop) extend(term shipped.Term) {
	l.w.stats.Renewals++
	l.own(term)
	l.thaw()
	if !l.watchdog {
		l.arm(term.KillAt)
	}
	if err := l.mishap(2); err != nil {
		l.answerIn(1, shipped.AddressFailed{Err: err})
	}
	if program := l.program; program != 0 && l.mishap(2) != nil {
		l.after(1, func() {
			if l.program == program {
				l.step(shipped.Hung{Err: errSimulated})
			}
		})
	}
}

// own checks that the machine has a reason for a term.
func (l *leaseLoop) own(term shipped.Term) {
	if !l.pinned && (l.confirmed == 0 || term.KillAt >= l.confirmed+l.leaseTime()) {
		l.w.violate("a term needs a renewal or a stored pin", "%v takes %+v, and was last confirmed at %d", l.wrapper, term, l.confirmed)
	}
	l.term = term
	l.ownUntil(min(term.Deadline, term.KillAt+l.leaseTime()/20))
}

func (l *leaseLoop) setWatchdog(at raft.Time) {
	switch {
	case !l.watchdog:
	case at != 0:
		l.arm(at)
	case l.machine.State() != shipped.Starting:
		l.killer++ // nothing kills a program that still runs
	}
}
