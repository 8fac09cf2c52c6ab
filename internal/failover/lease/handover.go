package lease

import "errors"

// handoverStep is what the state HandingOver waits for. The steps come in this order.
type handoverStep uint8

const (
	// The step cancelling waits for the end of a Prepare, because data that is half in place must not be sent.
	cancelling handoverStep = iota
	// The step readingRevision waits for RevisionRead.
	readingRevision
	// The step sending waits for Sent. The lock is still renewed, so that no standby starts without the last changes.
	sending
	// The step settling waits for the open renewal and the open request about the pin. A pin that is being stored
	// decides whether the lock may be released at all.
	settling
)

// handover is the work between the end of the last process and the release of the lock.
type handover struct {
	step handoverStep
	// result is the error with which this holding ends, or nil.
	result error
	// unleased means that the data is sent without a lease, so the driver does not wait for the standbys.
	unleased bool
}

// handOver begins the state HandingOver. No process of the program may exist.
func (m *Machine) handOver(result error) {
	m.enter(HandingOver)
	m.due = m.now + RetryAfter
	m.holding.handover = handover{result: result}
	m.holding.move.lookAt = 0
	m.do(DropAddress{})
	// Cancel also makes the open Prepare fail soon.
	if m.holding.files == fetching {
		m.endRenewals()
	}
}

func (m *Machine) endRenewals() {
	m.holding.renewal.ended = true
	m.do(Cancel{})
}

// continueHandover takes the steps that wait for a condition, and not for one particular answer.
func (m *Machine) continueHandover() {
	switch h := &m.holding.handover; {
	case h.step == cancelling && m.holding.files != fetching:
		h.step = readingRevision
		m.ask(ReadRevision{})
	case h.step == sending && !h.unleased && !m.isStillExclusive():
		h.unleased = true
		m.do(StopSending{})
	case h.step == settling && m.holding.renewal.step == noRenewal && m.pin.step == noPinStep:
		m.startRelease()
	}
}

// isStillExclusive reports whether the TTL since the last renewal has not passed yet (renewal.exclusiveUntil). The
// program has ended, so the data may be sent for the whole TTL, and not only for the part in which the program may run.
// Otherwise a stall during a planned move would cost the last changes. Under a forced pin the result is false, because
// no standby is there to wait for.
func (m *Machine) isStillExclusive() bool {
	return !m.pin.forced && !m.holding.renewal.ended && m.now < m.holding.renewal.exclusiveUntil
}

func (m *Machine) revisionRead(revision string) {
	m.policy.revision = revision
	if !m.cfg.Data {
		m.settle()
		return
	}
	m.holding.handover.step = sending
	m.holding.handover.unleased = !m.isStillExclusive()
	m.ask(Send{Leased: m.isStillExclusive()})
}

func (m *Machine) sent() {
	if m.holding.move.decided && m.holding.handover.unleased && !m.holding.renewal.ended {
		m.log("the lease has ended during the move, so the last changes may be only on this device")
	}
	m.settle()
}

func (m *Machine) settle() {
	m.holding.handover.step = settling
	m.endRenewals()
}

// startRelease records the run of a cron job before the lock is free. Otherwise another device would repeat the job.
func (m *Machine) startRelease() {
	m.enter(Releasing)
	result := m.holding.handover.result
	// The program may have failed only because of the data, so its failures end when the data is back.
	if m.holding.dataFailure != nil {
		m.policy.failures.lackedData = true
	}
	if !m.holding.yielded {
		m.policy.noteHoldingEnded(m.now-m.holding.began, errors.Is(result, ErrMoved))
	}
	if m.cfg.Job && result == nil && m.stopped == nil {
		m.ask(Record{Took: m.now - m.holding.began})
		return
	}
	m.release(result)
}

// release frees the lock, unless it is pinned.
func (m *Machine) release(result error) {
	m.holding.handover.result = result
	if result == nil && m.stopped != nil {
		m.do(Reserve{})
	}
	if m.pin.isStored() || m.pin.forced {
		m.log("the lock %s stays pinned to this device", m.cfg.Name)
		m.endHolding()
		return
	}
	m.ask(Release{Token: m.holding.lock.Token})
}

func (m *Machine) released(err error) {
	// This is the answer to the repeated Release of an earlier token. See attempt.
	if m.state == Waiting {
		if err == nil {
			m.policy.unreleased = 0
		}
		return
	}
	if err != nil {
		m.log("the lock %s will be free after its TTL: %v", m.cfg.Name, err)
		m.policy.unreleased = m.holding.lock.Token
	}
	m.endHolding()
}

// endHolding either waits for the lock again, or finishes.
func (m *Machine) endHolding() {
	result := m.holding.handover.result
	if m.holding.yielded && m.stopped == nil {
		m.resumeWaiting(result)
		return
	}
	again := m.cfg.Restart || (m.cfg.Job && errors.Is(result, ErrLost))
	if !again || m.stopped != nil || m.policy.endedByPerson {
		m.finish(m.holding.code, result)
		return
	}
	if result != nil {
		m.log("%v; waits for the lock again", result)
		m.status("%v; waits for the lock again", result)
	}
	m.startWaiting()
}
