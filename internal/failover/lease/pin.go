package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// ResumeTTLs is the number of TTLs for which a device with a stored pin asks the cluster before it
// starts alone. A person may have removed the pin by force while the device was off.
const ResumeTTLs = 2

// pinStep says which request about the pin is open. Only one is open at a time.
type pinStep uint8

const (
	noPinStep pinStep = iota
	// The step checkingStored asks the cluster whether the stored pin is still in force.
	checkingStored
	// The step forgettingLost removes a stored pin that is no longer in force.
	forgettingLost
	// The steps pinning and storing set a pin: first in the cluster, and then on the card.
	pinning
	storing
	// The step forgettingUnwanted removes from the card a pin on which the device relies.
	forgettingUnwanted
	// The step forgettingAgain removes the pin from the card again before an unpin, because a store that has failed may
	// still have reached the card.
	forgettingAgain
	unpinning
)

// pin is the holder's side of the protocol of pins, which package app/lock describes.
type pin struct {
	step pinStep
	// stored is the lock whose pin is on the card. Its token is 0 if there is none.
	stored api.Lock
	// reliedOn means that the pin stands in for renewals. It is set only while the pin is stored or forced.
	reliedOn bool
	// forced means that the pin rests on the word of a person, and that the cluster does not know it.
	forced bool
	// reliedUntil is when the device last stopped relying on a stored pin.
	reliedUntil raft.Time
	// number is the number of the pin that the step forgettingAgain is about to remove.
	number uint64
}

func (p *pin) isStored() bool { return p.stored.Token != 0 }

// force notes the beginning or the end of a forced pin.
func (p *pin) force(on bool) {
	if on != p.forced {
		p.forced = on
		p.reliedOn = on || p.isStored()
	}
}

// ReliesOnPin reports whether the program may run without the cluster.
func (m *Machine) ReliesOnPin() bool { return m.holds() && m.pin.reliedOn }

// pinLost reports whether an answer says that the lock, and so its pin, is gone for good.
func pinLost(r Reply) bool { return r.Code == api.CodeLockLost || r.Code == api.CodeRemoved }

func (m *Machine) askPin(step pinStep, request Action) {
	m.pin.step = step
	m.ask(request)
}

// checkStoredPin asks the cluster about the stored pin. If no answer comes until checkEnd, the program starts without one.
func (m *Machine) checkStoredPin() {
	end := m.checkEnd()
	if m.now >= end {
		m.startHolding(m.pin.stored, m.now)
		return
	}
	m.askPin(checkingStored, Pin{Token: m.pin.stored.Token, Timeout: end - m.now})
}

func (m *Machine) checkEnd() raft.Time {
	return m.wait.began + ResumeTTLs*raft.Time(m.pin.stored.TTLMS)
}

func (m *Machine) storedPinChecked(r Reply) {
	switch {
	case pinLost(r):
		m.askPin(forgettingLost, ForgetPin{})
	case m.stopped != nil:
		m.giveUp(m.stopped)
	case r.Err == nil:
		m.startHolding(m.pin.stored, m.now)
	default:
		m.due = min(m.now+RetryAfter, m.checkEnd())
	}
}

// tendPin takes the next step towards the pin that a person wants, after a renewal that the cluster has confirmed.
func (m *Machine) tendPin(e Renewed, asked raft.Time) {
	switch p := &m.pin; {
	case !m.cfg.Pins || p.step != noPinStep || m.state == HandingOver:
	case e.PinWanted && !p.reliedOn:
		m.askPin(pinning, Pin{Token: m.holding.lock.Token})
	case !e.PinWanted && p.reliedOn:
		m.askPin(forgettingUnwanted, ForgetPin{})
	// The unpin needs a renewal that was requested after the device stopped relying on the pin. Otherwise the lock
	// could be revoked while the program still runs on a term that only the pin has given it.
	case !e.PinWanted && e.Lock.Pin != 0 && asked > p.reliedUntil:
		p.number = e.Lock.Pin
		m.askPin(forgettingAgain, ForgetPin{})
	}
}

func (m *Machine) pinned(r Reply) {
	// This is the answer to the Pin that a failed renewal has asked for. See renewed.
	if m.holding.renewal.step == askingPin {
		m.pin.reliedOn = m.pin.reliedOn && !pinLost(r)
		m.renewalUnconfirmed(m.holding.renewal.failure)
		return
	}
	step := m.pin.step
	m.pin.step = noPinStep
	switch {
	case step == checkingStored:
		m.storedPinChecked(r)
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
	case err != nil && step == forgettingLost:
		m.finish(0, err)
	case err != nil:
		m.pinFailed(err)
	case step == forgettingLost:
		p.stored = api.Lock{}
		m.startWaiting()
	case step == storing:
		p.stored = m.holding.lock
		p.reliedOn = true
	case step == forgettingUnwanted:
		p.stored = api.Lock{}
		p.reliedOn = false
		p.reliedUntil = m.now
	case step == forgettingAgain:
		p.stored = api.Lock{}
		if !m.holding.renewal.ended {
			m.askPin(unpinning, Unpin{Number: p.number})
		}
	}
}

// pinFailed logs a failed request about the pin. The next renewal tries again.
func (m *Machine) pinFailed(err error) {
	if !m.holding.renewal.ended {
		m.log("the pin is not changed yet: %v", err)
	}
}
