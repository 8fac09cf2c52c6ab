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
	late    bool      // the present attempt is marked as late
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
	r.late = m.hold.freeze.allowed && m.state.hasProcess() && m.isLate(m.now+m.attemptTime())
	m.ask(Renew{Timeout: m.attemptTime(), Late: r.late})
}

func (m *Machine) renewed(e Renewed) {
	r := &m.hold.renewal
	if m.state != HandingOver {
		if m.hold.dataFailure = e.DataFailure; e.DataFailure != nil {
			m.hold.leaving = true
		}
	}
	m.pin.force(e.Alone)
	switch end := r.asked + m.attemptTime(); {
	case e.Alone:
		m.renewalFailed(e.Reply)
	case e.Err == nil:
		m.tendPin(e, r.asked)
		m.confirm(r.asked, r.late, e)
	case r.late && e.Code == api.CodeBadRequest: // an agent of an earlier release
		m.hold.freeze.allowed = false
		m.renewalFailed(e.Reply)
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
		m.confirm(m.now, true, Renewed{Freeze: m.hold.freeze.allowed})
		return
	}
	r := &m.hold.renewal
	r.step = noRenewal
	r.retryAt = m.now + max(min(m.ttl()/lock.SteadyRetriesPerTTL, RetryAfter), 1)
	if failure.Code == api.CodeLockLost {
		r.leasedUntil = 0
		m.hold.tenure.Lost()
		m.hold.freeze.allowed = false
	}
}

// confirm notes that the device had the lock at a moment after the time asked. mayBeLate says that this also
// holds after the deadline of the tenure.
func (m *Machine) confirm(asked raft.Time, mayBeLate bool, e Renewed) {
	r := &m.hold.renewal
	r.step = noRenewal
	r.leasedUntil = asked + m.ttl()
	if m.state != HandingOver {
		m.count(asked, mayBeLate, e.Freeze)
		m.moveTo(e.Lock.Successor)
	}
	if r.overdue {
		m.renew()
	}
}

// count extends the tenure by a renewal, unless that has come too late.
func (m *Machine) count(asked raft.Time, mayBeLate, freeze bool) {
	tenure := m.hold.tenure
	if m.state.hasProcess() && m.isLate(m.now) && !mayBeLate {
		return
	}
	if m.patient() {
		tenure = lock.NewTenure(asked, m.ttl()).Killable()
	}
	if tenure.Renewed(asked, m.now) != lock.Running || asked < m.hold.renewedAt {
		return
	}
	m.hold.tenure = tenure
	m.hold.renewedAt = asked
	m.hold.freeze.allowed = freeze
	m.hold.freeze.disconnected = false
}

// isLate reports whether the agent may have proposed a release by a time. A survivor's last renewal is unknown.
func (m *Machine) isLate(at raft.Time) bool {
	return m.hold.renewedAt == 0 || at >= m.hold.tenure.Deadline()
}
