package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/vip"
)

// The first announceOften renewals announce the address. After them, one of announceEvery renewals
// does, for devices that missed the first announcements or have restarted.
const (
	announceOften = 10
	announceEvery = 80
)

// conflictTimeout limits the question whether another service has the address.
const conflictTimeout = time.Second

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

// addressConflict returns an error if the address of a plain lock belongs to a service, or to a lock
// that was acquired before token. ARP cannot tell while both run on one device.
func (o Options) addressConflict(token uint64) error {
	if o.Address == nil || o.Workload != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), conflictTimeout)
	defer cancel()
	status, err := o.Agent.Status(ctx)
	if err != nil || status.Cluster.Leader == "" {
		return nil // each start asks again
	}
	taken := func(by string) error {
		return fmt.Errorf("%w %s: it belongs to %s, and each service needs its own", vip.ErrInvalid, o.Address.IP(), by)
	}
	for _, s := range status.Services {
		if s.Name != o.Name && s.Spec != nil && service.IP(*s.Spec) == o.addressText() {
			return taken(s.Name)
		}
	}
	for _, l := range status.Locks {
		if l.Name != o.Name && l.State == api.LockHeld && l.Address == o.addressText() && l.Token < token {
			return taken(l.Name)
		}
	}
	return nil
}

// takeAddress gives this device the address before the program starts.
func (s *session) takeAddress() error {
	if s.Address == nil || s.address.held {
		return nil
	}
	if err := s.addressConflict(s.held.Token); err != nil {
		return err
	}
	_, err := s.Address.Locate()
	if err == nil {
		err = s.Address.InUseQuick()
	}
	// A pinned service also starts without a network.
	if errors.Is(err, vip.ErrInvalid) || errors.Is(err, vip.ErrInUse) || (err != nil && !s.pin.relied.Load()) {
		return err
	}
	if err := s.holdAddress(); err != nil {
		return err
	}
	s.address.held = true
	s.announceAddress()
	return nil
}

// announceAddress fails while the interface is down. That is no reason to stop the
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
	err := s.followNetwork()
	if err == nil {
		err = s.holdAddress()
	}
	if s.address.renewals++; err == nil && (s.address.renewals <= announceOften || s.address.renewals%announceEvery == 0) {
		s.announceAddress()
	}
	if err != nil && !s.pin.relied.Load() {
		s.Log("%v; stops the program", err)
		s.stop()
	}
}

// followNetwork takes the address off its interface when a better one leads to the network. While none
// does, the address stays.
func (s *session) followNetwork() error {
	switch changed, err := s.Address.Locate(); {
	case errors.Is(err, vip.ErrInvalid):
		return err
	case !changed:
		return nil
	}
	s.Log("the virtual IP changes its interface: %s", s.Address)
	s.address.renewals = 0
	return s.Address.Drop()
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
