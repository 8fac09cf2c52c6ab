package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/failover/vip"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/ifaddr"
	"github.com/edgeraft/edgeraft/raft"
)

// The first announceOften renewals announce the address. After them, one of announceEvery renewals
// does, for devices that missed the first announcements or have restarted.
const (
	announceOften = 10
	announceEvery = 80
)

// conflictTimeout limits the question whether another service has the address.
const conflictTimeout = time.Second

// seekEvery is the pause between two attempts to get an address without which the program runs.
const seekEvery = 2 * time.Second

// address is the state of the floating address under one token.
type address struct {
	held     bool
	renewals int       // since the device got the address
	deadline raft.Time // of its lifetime

	// lacking is true if the program has started without the address. It outlasts a pause.
	lacking bool
	// search delivers the result of the next attempt to get the address, and is nil while none is wanted.
	search <-chan found
}

// found is the result of an attempt, on a copy of the address.
type found struct {
	address vip.Address
	err     error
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
func (d *driver) takeAddress(start lease.Start) error {
	if d.Address == nil {
		return nil
	}
	if d.address.held { // it may have expired in the pause before a restart
		if err := d.keepAddress(start.Deadline); !start.Pinned {
			return err
		}
		return nil
	}
	if err := d.addressConflict(d.held.Token); err != nil {
		return err
	}
	_, err := d.Address.Locate()
	if err == nil {
		err = d.Address.InUseQuick()
	} else if d.WithoutAddress != nil && !errors.Is(err, vip.ErrInvalid) {
		d.Log("it starts before its virtual IP can be reached: %v", err)
		d.Address.Park()
		err = nil
	}
	switch {
	case err == nil:
	case d.WithoutAddress != nil && (errors.Is(err, vip.ErrInvalid) || errors.Is(err, vip.ErrInUse)):
		d.Log("it starts without its virtual IP: %v", err)
		d.WithoutAddress(err)
		d.seekAddress(seekEvery)
		return nil
	case !start.Pinned: // a pinned service also starts while its interface is down
		return err
	}
	return d.claimAddress(start.Deadline)
}

func (d *driver) claimAddress(deadline raft.Time) error {
	if err := d.holdAddress(deadline); err != nil {
		return err
	}
	d.address = address{held: true, deadline: deadline}
	d.announceAddress()
	d.tellParking()
	return nil
}

// tellParking is for an address that this device holds.
func (d *driver) tellParking() {
	switch {
	case d.WithoutAddress == nil:
	case d.Address.Parked():
		d.WithoutAddress(vip.ErrParked)
	default:
		d.WithoutAddress(nil)
	}
}

// seekAddress begins an attempt after a pause. It runs beside the driver, which has to renew the lease.
func (d *driver) seekAddress(pause time.Duration) {
	result := make(chan found, 1)
	d.address = address{lacking: true, search: result}
	attempt := found{address: *d.Address}
	time.AfterFunc(pause, func() {
		if _, attempt.err = attempt.address.Locate(); attempt.err == nil {
			attempt.err = attempt.address.InUse()
		}
		result <- attempt
	})
}

// collectAddress takes the address if an attempt has found it free.
func (d *driver) collectAddress(deadline raft.Time) error {
	select {
	case attempt := <-d.address.search:
		if attempt.err != nil {
			d.WithoutAddress(attempt.err)
			d.seekAddress(seekEvery)
			return nil
		}
		*d.Address = attempt.address
		d.Log("it gets its virtual IP %s", d.Address)
		return d.claimAddress(deadline)
	default:
		return nil
	}
}

// adoptAddress is for a program that runs already, and may have started without the address.
func (d *driver) adoptAddress() {
	if d.Address == nil {
		return
	}
	if _, err := d.Address.Locate(); err != nil {
		d.Address.Park()
	}
	d.address.held = ifaddr.IsVirtual(d.Address.IP())
	d.address.lacking = !d.address.held
	d.tellParking()
}

// resumeAddress does not ask who has an address that this device had before the pause: the lock has had no
// other owner.
func (d *driver) resumeAddress(deadline raft.Time) error {
	if d.address.lacking {
		d.seekAddress(0)
		return nil
	}
	d.address.held = d.Address != nil
	return d.keepAddress(deadline)
}

// announceAddress fails while the interface is down. That is no reason to stop the
// program: the next renewals announce the address again.
func (d *driver) announceAddress() {
	if d.Address.Announce() != nil {
		d.address.renewals = 0
	}
}

// holdAddress sets the lifetime of the address in the kernel to the deadline of the tenure.
func (d *driver) holdAddress(deadline raft.Time) error {
	d.address.deadline = deadline
	return d.Address.Hold(max(until(deadline), 0))
}

// keepAddress renews the address. The renewals of a short lease come more often than its lifetime needs.
func (d *driver) keepAddress(deadline raft.Time) error {
	if d.address.lacking {
		return d.collectAddress(deadline)
	}
	if !d.address.held || deadline < d.address.deadline+raft.Time(d.held.TTLMS)/(2*lock.SteadyRenewalsPerTTL) {
		return nil
	}
	err := d.followNetwork()
	if err == nil {
		err = d.holdAddress(deadline)
	}
	if d.address.renewals++; err == nil && (d.address.renewals <= announceOften || d.address.renewals%announceEvery == 0) {
		d.announceAddress()
	}
	return err
}

// followNetwork takes the address off its interface when a better one leads to the network, or none does.
func (d *driver) followNetwork() error {
	wasParked := d.Address.Parked()
	switch changed, err := d.Address.Follow(); {
	case errors.Is(err, vip.ErrInvalid):
		return err
	case !changed:
		return nil
	}
	if wasParked {
		if err := d.Address.InUseQuick(); errors.Is(err, vip.ErrInUse) {
			return err
		}
	}
	d.Log("the virtual IP changes its interface: %s", d.Address)
	d.address.renewals = 0
	d.tellParking()
	return d.Address.Drop()
}

func (d *driver) dropAddress() {
	d.address.search = nil
	if !d.address.held {
		return
	}
	d.address = address{}
	if err := d.Address.Drop(); err != nil {
		d.Log("%v; the kernel removes it within the TTL of the lock", err)
	}
}
