package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/vip"
	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	// addressPatience is the time for which a holder waits for its network before it warns, or hands the service over.
	addressPatience = 15 * time.Second
	// routerPatience is the time for which a standby that starts without its network waits for the router.
	routerPatience = 2 * time.Minute
)

var errAwaitsRouter = errors.New("it waits for the network of the virtual IP or for the last holder, for two minutes after its start")

// powerReturn is what a device knows about the return of its house from a power cut.
type powerReturn struct {
	age       time.Duration // of the supervisor
	noAddress bool
	heldLast  bool
	served    bool // the supervisor has seen the service run, here or elsewhere
	asked     bool // another device takes over, and would soon do without newer data that is here
}

// problem keeps a standby from a start that no client would reach. The last holder may still be booting, with writes
// that only it has.
func (c powerReturn) problem() error {
	over := c.served || c.asked || c.age >= routerPatience
	if c.noAddress && !c.heldLast && !over {
		return errAwaitsRouter
	}
	return nil
}

// awaitRouter returns the problem of the powerReturn. It asks the agent only while the answer matters.
func (i *inspector) awaitRouter(ctx context.Context, noAddress bool) error {
	if i.data == nil {
		return nil // there are no writes to lose
	}
	c := powerReturn{age: time.Since(i.began), noAddress: noAddress, heldLast: i.heldLast(), served: i.served, asked: i.data.Asked()}
	c.served = c.served || i.held || (c.problem() != nil && i.runsElsewhere(ctx))
	i.served = c.served
	return c.problem()
}

// noteAddress implements runner.Options.WithoutAddress.
func (s *supervisor) noteAddress(reason error) {
	if reason == nil {
		s.addressLack.Store(nil)
	} else {
		s.addressLack.Store(&reason)
	}
	s.reinspect.Wake()
}

// tendAddress returns the reason why this device cannot hold the virtual IP. A holder that is in another
// network leaves the service to a standby in the right one.
func (i *inspector) tendAddress(ctx context.Context) (reason error) {
	reason = i.findAddress()
	switch lack := i.addressLack.Load(); {
	case lack == nil:
	case i.held:
		reason = cmp.Or(reason, *lack)
	case i.runsElsewhere(ctx): // the program may have failed here only for the lack of its address
		i.addressLack.CompareAndSwap(lack, nil)
		i.repairs++
	}
	if reason != nil && !errors.Is(reason, vip.ErrInUse) && i.overdueAddress() {
		i.leaveForAddress(ctx)
	}
	if reason == nil || !i.held {
		i.unaddressed = time.Time{}
	} else if i.unaddressed.IsZero() {
		i.unaddressed = time.Now()
	}
	return reason
}

// findAddress does not wait for the cluster, whose first answer may find the lock free.
func (i *inspector) findAddress() error {
	spec := cmp.Or(i.spec(), &i.accepted.Spec)
	if spec.Address == "" {
		return nil
	}
	address, err := vip.Find(i.accepted.Address(spec.Address))
	if err == nil && address.Parked() {
		return vip.ErrParked
	}
	return err
}

func (i *inspector) runsElsewhere(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	status, _ := i.agent.Status(ctx) // the next inspection asks again
	s, _ := service.Find(status.Services, i.name)
	return s.State == api.ServiceRunning
}

func (i *inspector) overdueAddress() bool {
	return i.held && !i.unaddressed.IsZero() && time.Since(i.unaddressed) >= addressPatience
}

// leaveForAddress is called again after an error. It leaves alone a program that starts, or that a person
// has stopped.
func (i *inspector) leaveForAddress(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	status, err := i.agent.Status(ctx)
	if err != nil {
		return
	}
	s, _ := service.Find(status.Services, i.name)
	to, found := service.AddressedStandby(s)
	if !found || s.Pinned || s.State != api.ServiceRunning {
		return
	}
	if _, err := i.agent.MoveLock(ctx, i.name, to.Device); err == nil {
		logf("it moves to %s, which can hold its virtual IP", to.DeviceName)
	}
}

func (i *inspector) addressWarnings(reason error) []api.ServiceWarning {
	spec := i.spec()
	patient := i.held && !i.overdueAddress() && !errors.Is(reason, vip.ErrInUse)
	if reason == nil || spec == nil || patient {
		return nil
	}
	if elsewhere := (vip.ElsewhereError{}); errors.As(reason, &elsewhere) {
		reason = elsewhere // without the advice, which Next gives
	}
	return []api.ServiceWarning{{
		Code:  api.WarningNoAddress,
		Cause: api.WarningNoAddress,
		Text:  fmt.Sprintf("it cannot have the virtual IP %s: %v", service.IP(*spec), reason),
		Next:  "sudo edgeraft service add " + i.name + " --ip ADDRESS",
	}}
}
