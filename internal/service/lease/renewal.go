package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// renewalStep is the request of a renewal that is open.
type renewalStep uint8

const (
	noRenewal renewalStep = iota
	askingLock
	askingPin // the lock seems lost, although it is pinned
)

// renewal has the attempts to renew the lock. They follow one another, and never overlap.
type renewal struct {
	step    renewalStep
	asked   raft.Time // just before the present attempt
	failure Reply     // of Renew, in the step askingPin
	overdue bool      // a beat came during the attempt
	retryAt raft.Time
	ended   bool // no attempt follows
	// leasedUntil is the earliest time at which another device may get the lock.
	leasedUntil raft.Time
}

func (m *Machine) attemptTime() raft.Time { return m.ttl() / lock.RenewalsPerTTL }

func (m *Machine) beat() {
	if m.holds() {
		m.renew()
	}
}

func (m *Machine) renew() {
	r := &m.hold.renewal
	if r.overdue = r.step != noRenewal; r.overdue || r.ended {
		return
	}
	r.step = askingLock
	r.asked = m.now
	r.retryAt = 0
	m.ask(Renew{Timeout: m.attemptTime()})
}

func (m *Machine) renewed(e Renewed) {
	r := &m.hold.renewal
	if m.state != HandingOver {
		if m.hold.dataFailure = e.DataFailure; e.DataFailure != nil {
			m.hold.leaving = true
		}
	}
	switch end := r.asked + m.attemptTime(); {
	case e.Err == nil:
		m.tendPin(e, r.asked)
		m.confirm(r.asked, e.Lock.Successor)
	case m.pin.relied && pinLost(e.Reply) && m.now < end && !r.ended:
		// The answer may only mean that the cluster has not heard of this boot yet.
		r.step = askingPin
		r.failure = e.Reply
		m.ask(Pin{Token: m.hold.lock.Token, Timeout: end - m.now})
	default:
		m.renewalFailed(e.Reply)
	}
}

// renewalFailed lets a pin stand in. So guard, watchdog and address keep their deadlines, and need not know
// of pins.
func (m *Machine) renewalFailed(failure Reply) {
	if m.pin.relied {
		m.confirm(m.now, "")
		return
	}
	r := &m.hold.renewal
	r.step = noRenewal
	r.retryAt = m.now + max(min(m.ttl()/lock.SteadyRetriesPerTTL, RetryAfter), 1)
	if failure.Code == api.CodeLockLost {
		r.leasedUntil = 0
		m.hold.tenure.Lost()
	}
}

// confirm notes that the device had the lock at a moment after the time asked.
func (m *Machine) confirm(asked raft.Time, successor string) {
	r := &m.hold.renewal
	r.step = noRenewal
	r.leasedUntil = asked + m.ttl()
	if r.overdue {
		m.renew()
	}
	if m.state == HandingOver {
		return
	}
	if m.hold.tenure.Renewed(asked, m.now) == lock.Running && (m.state == Running || m.state == Stopping) {
		m.do(Extend{m.term()})
	}
	m.moveTo(successor)
}
