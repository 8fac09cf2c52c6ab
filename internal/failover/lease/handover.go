package lease

import "errors"

// handoverStep is what the state HandingOver waits for.
type handoverStep uint8

const (
	cancelling handoverStep = iota // the end of a Prepare
	saving
	sending
	settling // the answers to the renewal and the pin
)

// handover is the work between the end of the last process and the release of the lock.
type handover struct {
	step   handoverStep
	result error // of the hold
	// unleased: the data is sent without a lease.
	unleased bool
}

func (m *Machine) handOver(result error) {
	m.enter(HandingOver)
	m.due = m.now + RetryAfter
	m.hold.handover = handover{result: result}
	m.hold.move.lookAt = 0
	m.do(DropAddress{})
	if m.hold.files == fetching {
		m.endRenewals()
	}
}

func (m *Machine) endRenewals() {
	m.hold.renewal.ended = true
	m.do(Cancel{})
}

// continueHandover takes the steps that wait for a condition, and not for one answer.
func (m *Machine) continueHandover() {
	switch h := &m.hold.handover; {
	case h.step == cancelling && m.hold.files != fetching:
		h.step = saving
		m.ask(Save{})
	case h.step == sending && !h.unleased && !m.leased():
		h.unleased = true
		m.do(StopSending{})
	case h.step == settling && m.hold.renewal.step == noRenewal && m.pin.step == noPinStep:
		m.startRelease()
	}
}

// leased reports whether no other device can have the lock. The program has ended, so the data may be sent for
// the whole lease, and not only for the part in which the program may run. Otherwise a stall during a planned
// move would cost the last changes. Under a forced pin, no standby is there to wait for.
func (m *Machine) leased() bool {
	return !m.pin.forced && !m.hold.renewal.ended && m.now < m.hold.renewal.leasedUntil
}

func (m *Machine) saved(revision string) {
	m.history.revision = revision
	if !m.cfg.Data {
		m.settle()
		return
	}
	m.hold.handover.step = sending
	m.hold.handover.unleased = !m.leased()
	m.ask(Send{Leased: m.leased()})
}

func (m *Machine) sent() {
	if m.hold.move.decided && m.hold.handover.unleased && !m.hold.renewal.ended {
		m.log("the lease has ended during the move, so the last changes may be only on this device")
	}
	m.settle()
}

func (m *Machine) settle() {
	m.hold.handover.step = settling
	m.endRenewals()
}

// startRelease records the run of a job before the lock is free. Otherwise another device would repeat it.
func (m *Machine) startRelease() {
	m.enter(Releasing)
	result := m.hold.handover.result
	if m.hold.dataFailure != nil { // the program may have failed on that data
		m.history.failures.lackedData = true
	}
	if !m.hold.yielded {
		m.history.lost(m.now-m.hold.began, errors.Is(result, ErrMoved))
	}
	if m.cfg.Job && result == nil && m.stopped == nil {
		m.ask(Record{Took: m.now - m.hold.began})
		return
	}
	m.release(result)
}

func (m *Machine) release(result error) {
	m.hold.handover.result = result
	if result == nil && m.stopped != nil {
		m.do(Reserve{})
	}
	if m.pin.isStored() || m.pin.forced {
		m.log("the lock %s stays pinned to this device", m.cfg.Name)
		m.endHold()
		return
	}
	m.ask(Release{Token: m.hold.lock.Token})
}

func (m *Machine) released(err error) {
	if m.state == Waiting {
		if err == nil {
			m.history.unreleased = 0
		}
		return
	}
	if err != nil {
		m.log("the lock %s will be free after its TTL: %v", m.cfg.Name, err)
		m.history.unreleased = m.hold.lock.Token
	}
	m.endHold()
}

func (m *Machine) endHold() {
	result := m.hold.handover.result
	if m.hold.yielded && m.stopped == nil {
		m.resumeWaiting(result)
		return
	}
	again := m.cfg.Restart || (m.cfg.Job && errors.Is(result, ErrLost))
	if !again || m.stopped != nil || m.history.interrupted {
		m.finish(m.hold.code, result)
		return
	}
	if result != nil {
		m.log("%v; waits for the lock again", result)
		m.status("%v; waits for the lock again", result)
	}
	m.startWaiting()
}
