package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// ResumeTTLs is the number of TTLs for which a device with a stored pin asks the cluster before it
// starts alone. A person may have removed the pin by force while the device was off.
const ResumeTTLs = 2

// pinStep is the request about the pin that is open.
type pinStep uint8

const (
	noPinStep  pinStep = iota
	resuming           // asks whether the stored pin is still in force
	discarding         // forgets it, because it is not
	pinning
	storing
	forgetting
	clearing // forgets before an unpin, because a failed store may still have reached the card
	unpinning
)

// pin is the owner's part in the protocol of pins, which package app/lock describes.
type pin struct {
	step    pinStep
	stored  api.Lock  // on the card; its token is 0 if there is none
	relied  bool      // the pin stands in for renewals
	forced  bool      // it rests on the word of a person, and the cluster does not know it
	givenUp raft.Time // when it last ceased to do so
	number  uint64    // of the pin to remove, in the step clearing
}

func (p *pin) isStored() bool { return p.stored.Token != 0 }

// force follows the begin and the end of a forced pin.
func (p *pin) force(on bool) {
	if on != p.forced {
		p.forced = on
		p.relied = on || p.isStored()
	}
}

// ReliesOnPin reports whether the program may run without the cluster.
func (m *Machine) ReliesOnPin() bool { return m.holds() && m.pin.relied }

// pinLost reports whether the answer to Pin says that the pin is gone for good.
func pinLost(r Reply) bool { return r.Code == api.CodeLockLost || r.Code == api.CodeRemoved }

func (m *Machine) askPin(step pinStep, request Action) {
	m.pin.step = step
	m.ask(request)
}

// resumePin asks the cluster about the stored pin, and starts without an answer in the end.
func (m *Machine) resumePin() {
	end := m.resumeEnd()
	if m.now >= end {
		m.startHolding(m.pin.stored, m.now)
		return
	}
	m.askPin(resuming, Pin{Token: m.pin.stored.Token, Timeout: end - m.now})
}

func (m *Machine) resumeEnd() raft.Time {
	return m.wait.began + ResumeTTLs*raft.Time(m.pin.stored.TTLMS)
}

func (m *Machine) resumed(r Reply) {
	switch {
	case pinLost(r):
		m.askPin(discarding, ForgetPin{})
	case m.stopped != nil:
		m.giveUp(m.stopped)
	case r.Err == nil:
		m.startHolding(m.pin.stored, m.now)
	default:
		m.due = min(m.now+RetryAfter, m.resumeEnd())
	}
}

// tendPin takes the next step after a renewal that the cluster has confirmed.
func (m *Machine) tendPin(e Renewed, asked raft.Time) {
	switch p := &m.pin; {
	case !m.cfg.Pins || p.step != noPinStep || m.state == HandingOver:
	case e.PinWanted && !p.relied:
		m.askPin(pinning, Pin{Token: m.hold.lock.Token})
	case !e.PinWanted && p.relied:
		m.askPin(forgetting, ForgetPin{})
	case !e.PinWanted && e.Lock.Pin != 0 && asked > p.givenUp:
		p.number = e.Lock.Pin
		m.askPin(clearing, ForgetPin{})
	}
}

func (m *Machine) pinned(r Reply) {
	if m.hold.renewal.step == askingPin {
		m.pin.relied = m.pin.relied && !pinLost(r)
		m.renewalFailed(m.hold.renewal.failure)
		return
	}
	step := m.pin.step
	m.pin.step = noPinStep
	switch {
	case step == resuming:
		m.resumed(r)
	case r.Err != nil:
		m.pinFailed(r.Err)
	default:
		m.askPin(storing, StorePin{})
	}
}

func (m *Machine) pinChanged(err error) {
	p := &m.pin
	step := p.step
	p.step = noPinStep
	switch {
	case err != nil && step == discarding:
		m.finish(0, err)
	case err != nil:
		m.pinFailed(err)
	case step == discarding:
		p.stored = api.Lock{}
		m.startWaiting()
	case step == storing:
		p.stored = m.hold.lock
		p.relied = true
	case step == forgetting:
		p.stored = api.Lock{}
		p.relied = false
		p.givenUp = m.now
	case step == clearing:
		p.stored = api.Lock{}
		if !m.hold.renewal.ended {
			m.askPin(unpinning, Unpin{Number: p.number})
		}
	}
}

// pinFailed leaves the next attempt to the next renewal.
func (m *Machine) pinFailed(err error) {
	if !m.hold.renewal.ended {
		m.log("the pin is not changed yet: %v", err)
	}
}
