package partsim

import (
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/raft"
)

// This file drives the lease.Machine of a supervisor.

const (
	callTime = 20 * time.Millisecond
	pollTime = 2 * time.Second
	// outTime passes until the owner starts a supervisor again that has handed its service over.
	outTime = 30 * time.Second
)

var errEnded = errors.New("the run is to end")

func milliseconds(d time.Duration) raft.Time { return raft.Time(d.Milliseconds()) }
func duration(t raft.Time) time.Duration     { return time.Duration(t) * time.Millisecond }

// compete starts or stops the machine, as the definition demands.
func (s *supervisor) compete() {
	if s.cluster == nil || s.out {
		return
	}
	switch {
	case s.machine != nil && s.cluster.Halted, s.machine != nil && s.outranked():
		s.answer(0, lease.Stop{Cause: errEnded})
	case s.machine == nil && !s.cluster.Halted:
		s.newMachine(lease.Begin{})
	}
}

func (s *supervisor) newMachine(begin lease.Begin) {
	s.machine = lease.New(lease.Config{Wait: lease.Forever, StopTimeout: 10_000, Restart: true, Data: true, SureKill: true})
	s.tickAt = 0
	s.order = s.w.cluster.StartRequests
	s.step(begin)
}

// outranked reports whether a restart has been ordered since the machine began.
func (s *supervisor) outranked() bool { return s.cluster != nil && s.cluster.StartRequests != s.order }

// quit ends the supervisor in order.
func (s *supervisor) quit() {
	s.quits = true
	if s.machine != nil {
		s.step(lease.Stop{Cause: errEnded})
		return
	}
	s.edits = s.edited
	s.look()
	s.w.owner.blind(s.device, false)
	s.dropSupervisor()
	if s.rebooting {
		s.cutPower(rebootTime)
		return
	}
	s.supervise()
}

func (s *supervisor) answer(d time.Duration, e lease.Event) {
	s.reply(d, func() lease.Event { return e })
}

func (s *supervisor) reply(d time.Duration, e func() lease.Event) {
	m := s.machine
	s.after(d, func() {
		if s.alive() && s.machine == m {
			s.step(e())
		}
	})
}

func (s *supervisor) step(e lease.Event) {
	m := s.machine
	if m == nil {
		return
	}
	for _, a := range m.Step(milliseconds(s.now), e) {
		s.command(a)
		s.request(a)
	}
	next := duration(m.Next())
	sooner := s.tickAt <= s.now || next < s.tickAt
	if sooner && next != 0 {
		s.tickAt = next
		s.answer(next-s.now, lease.Tick{})
	}
}

func (s *supervisor) beat(token uint64, every time.Duration) {
	s.reply(every, func() lease.Event {
		if s.token == token && s.machine.State() != lease.Waiting {
			s.beat(token, every)
		}
		return lease.Beat{}
	})
}

func (s *supervisor) command(a lease.Action) {
	switch a := a.(type) {
	case lease.Hold:
		s.token = a.Lock.Token
		s.beat(s.token, duration(a.BeatEvery))
	case lease.Cancel:
		s.prepared(errEnded)
	case lease.Extend:
		s.killAt = duration(a.KillAt)
	case lease.Terminate:
		s.leave(reconcile.Ending{})
	case lease.Kill:
		s.fence()
		s.leave(reconcile.Ending{})
	case lease.Pause:
		s.gate = false
		s.frozen = true
		s.shift(reconcile.Holding, reconcile.Paused)
	case lease.Resume:
		s.open(reconcile.Paused, a.Term)
	case lease.Report:
		s.reported = a.State
	case lease.Finish:
		s.machine = nil
		if s.wake(); s.quits {
			s.quit()
		}
	}
}

func (s *supervisor) request(a lease.Action) {
	switch a := a.(type) {
	case lease.Survey:
		s.reply(min(duration(a.Wait), pollTime), func() lease.Event { return lease.Surveyed{NoData: s.unfit(), Preferred: s.preference()} })
	case lease.Acquire:
		s.reply(callTime, func() lease.Event { return s.w.acquire(s.device, a.Priority) })
	case lease.ShowOwner:
		s.answer(0, lease.OwnerShown{})
	case lease.Renew:
		s.reply(callTime, func() lease.Event { return s.w.renew(s.device, s.token) })
	case lease.Prepare:
		if a.Survivor {
			s.answer(callTime, lease.Prepared{})
			return
		}
		if s.spoiled {
			s.spoiled = false
			s.stall()
		}
		s.preparing = true
		s.edits = s.edited
		s.shift(reconcile.Down, reconcile.Preparing)
	case lease.Start:
		s.open(reconcile.Preparing, a.Term)
		s.answer(0, lease.Started{})
	case lease.Assess:
		s.answer(callTime, lease.Assessed{Fit: s.unfit() == nil})
	case lease.Approach:
		s.answer(0, lease.Approached{Near: true})
	case lease.ReadRevision:
		s.shift(reconcile.Preparing, reconcile.Down)
		s.answer(callTime, lease.RevisionRead{})
	case lease.Send:
		s.answer(callTime, lease.Sent{})
	case lease.Release:
		s.answer(0, lease.Released{Err: s.w.release(a.Token)})
	}
}

// unfit stands for the inspector.
func (s *supervisor) unfit() error {
	switch {
	case s.dockerDown:
		return errNoDocker
	case failover.ReservedElsewhere(s.w.cluster.way, s.id()):
		return errReserved
	case s.plan.Early:
		return nil
	case s.lacksDevice():
		return errNoDevice
	case s.plan.KeptImages == nil && s.lacksTag():
		return errNoImage
	}
	return s.plan.Unfit
}

// lacksDevice lets the last holder run the parts that have their device files.
func (s *supervisor) lacksDevice() bool {
	if s.plan.Memory.HolderToken != 0 {
		return !slices.ContainsFunc(s.slots, func(p *slot) bool { return !p.unplugged })
	}
	return slices.ContainsFunc(s.slots, func(p *slot) bool { return p.unplugged })
}

func (s *supervisor) shift(from, to reconcile.Role) {
	if s.role == from {
		s.role = to
		s.wake()
	}
}

func (s *supervisor) prepared(err error) {
	if !s.preparing {
		return
	}
	s.preparing = false
	s.answer(0, lease.Prepared{Err: err})
	if err != nil {
		s.shift(reconcile.Preparing, reconcile.Down)
		return
	}
	s.turn = s.token
	s.w.judge.took(s.device)
	s.w.announce()
}

func (s *supervisor) open(from reconcile.Role, term lease.Term) {
	s.killAt = duration(term.KillAt)
	s.gate = true
	s.progress = lease.Progressed{}
	s.w.judge.checkLease(s.device)
	s.thaw()
	s.shift(from, reconcile.Holding)
}

// leave stops the parts, the last one first.
func (s *supervisor) leave(e reconcile.Ending) {
	if s.role != reconcile.Holding && s.role != reconcile.Paused {
		return
	}
	s.w.judge.checkEnd(s.device, e)
	s.role = reconcile.Leaving
	s.look()
	ops := []op{until(func() bool { return len(s.busy) == 0 || !s.alive() })}
	for _, p := range slices.Backward(s.slots) {
		ops = append(ops, always(func() {
			if s.alive() {
				s.gate = false
				s.stop(p)
			}
		}))
	}
	s.begin(ops, func(error) {
		if !s.alive() {
			return
		}
		s.clear()
		s.shift(reconcile.Leaving, reconcile.Down)
		s.step(lease.Exited{Err: e.Err, Final: e.Final, Restarts: e.Restarts, Looped: milliseconds(e.Looped)})
		if s.out = e.Final; s.out {
			s.after(outTime, func() {
				s.out = false
				s.wake()
			})
		}
	})
}
