package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/replication"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// leaveTimeout fits into the time that systemd gives a supervisor for its stop.
const leaveTimeout = 3 * time.Second

// returns implements runner.Options.Returns.
func (s *supervisor) returns() bool {
	order := s.order.Load()
	return order != nil && order.Spec != nil && failover.Returns(*order.Spec, order.Device)
}

// reservation returns an error if the service is reserved for another device.
func reservation(order api.ServiceOrder) error {
	if order.Spec == nil || !failover.ReservedElsewhere(*order.Spec, order.Device) {
		return nil
	}
	err := fmt.Errorf("its holder was shut down while it waited for you to start it; to start it on a standby instead, "+
		"type: sudo edgeraft service start %s", order.Spec.Name)
	return reason.With(api.CauseReserved, "", err)
}

// checkArrival returns the reason why the service must not come to this device. It asks the agent, because the lock may
// get here before the order does.
func (s *supervisor) checkArrival(ctx context.Context) error {
	order, err := s.agent.Service(ctx, s.name, "")
	if err != nil {
		return fmt.Errorf("read the definition: %w", err)
	}
	return cmp.Or(reservation(order), s.checkPackages(&order))
}

// noteDormancy tells a person's stop from that of a shutdown, in which systemd stops the units beside their supervisor.
func (s *supervisor) noteDormancy(ctx context.Context, before, now *round) {
	if now.Dormant != before.Dormant {
		s.dormant.Store(now.Dormant && !replication.ShutsDown(ctx))
	}
}

// noteLeaving tells the cluster that the holder shuts down, before another device can get the lock.
func (s *supervisor) noteLeaving(ctx context.Context) {
	f := s.facts()
	serves := f.holds && f.order != nil
	movable := serves && f.pinned == nil
	if !movable || f.order.Drained {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	if !f.shutsDown() && !replication.ShutsDown(ctx) {
		return
	}
	waits := s.dormant.Load()
	for {
		err := redefine(ctx, s.agent, s.name, func(spec *service.Spec) bool { return failover.Leave(spec, f.order.Device, waits) })
		if err == nil {
			return
		}
		if client.Code(err) != api.CodeCompareFailed && !clock.Sleep(ctx, retryPause) {
			logf("the service leaves this device as after a power cut, because the cluster has not heard of the shutdown: %v", err)
			return
		}
	}
}

// stay ends the way home, because the return would undo a change that a person has made on this device.
func (s *supervisor) stay(ctx context.Context, changed string) {
	device := s.order.Load().Device
	err := redefine(ctx, s.agent, s.name, func(spec *service.Spec) bool { return failover.Place(spec, device) })
	if err == nil { // otherwise the next inspection tries again
		logf("the service does not return to the device that has rebooted, because %s has changed here", changed)
	}
}

// noteArrivals ends the way home of a service that runs here.
func (s *supervisor) noteArrivals(ctx context.Context) {
	s.reconciler.await(ctx, func(decided *round) bool {
		order := s.order.Load()
		defined := order != nil && order.Spec != nil
		if !defined || decided.facts.Role != reconcile.Holding {
			return false
		}
		arrive := func(spec *service.Spec) bool { return failover.Arrive(spec, order.Device) }
		if !order.Shutdown && arrive(new(*order.Spec)) {
			_ = redefine(ctx, s.agent, s.name, arrive) // the next round tries again
		}
		return false
	})
}
