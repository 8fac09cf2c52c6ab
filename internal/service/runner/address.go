package runner

import "github.com/edgeraft/edgeraft/app/lock"

// The first announceOften renewals announce the address. After them, one of announceEvery renewals
// does, for devices that missed the first announcements or have restarted.
const (
	announceOften = 10
	announceEvery = 80
)

// address is the state of a session's floating address.
type address struct {
	held     bool
	renewals int // since the session got the address
}

func (o Options) addressText() string {
	if o.turn {
		return lock.TurnMark
	}
	if o.Address == nil {
		return ""
	}
	return o.Address.IP().String()
}

// takeAddress gives this device the address before the program starts.
func (s *session) takeAddress() error {
	if s.Address == nil || s.address.held {
		return nil
	}
	if err := s.Address.InUse(); err != nil {
		return err
	}
	if err := s.holdAddress(); err != nil {
		return err
	}
	s.address.held = true
	s.announceAddress()
	return nil
}

// announceAddress fails while the cable is out or the switch is off. That is no reason to stop the
// program: the next renewals announce the address again.
func (s *session) announceAddress() {
	if s.Address.Announce() != nil {
		s.address.renewals = 0
	}
}

// holdAddress sets the lifetime of the address in the kernel to the deadline of the tenure.
func (s *session) holdAddress() error {
	return s.Address.Hold(max(until(s.tenure.Deadline()), 0))
}

// keepAddress renews the address. After an error it stops the program, because clients cannot reach
// the program without the address. Another device may then start it, unless the lock is pinned.
func (s *session) keepAddress() {
	if !s.address.held {
		return
	}
	err := s.holdAddress()
	if s.address.renewals++; err == nil && (s.address.renewals <= announceOften || s.address.renewals%announceEvery == 0) {
		s.announceAddress()
	}
	if err != nil && !s.pin.relied.Load() {
		s.Log("%v; stops the program", err)
		s.stop()
	}
}

func (s *session) dropAddress() {
	if !s.address.held {
		return
	}
	s.address = address{}
	if err := s.Address.Drop(); err != nil {
		s.Log("%v; the kernel removes it within the TTL of the lock", err)
	}
}
