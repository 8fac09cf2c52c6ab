package supervisor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/service"
)

// inspectedWithin is the time after which an inspection has surely seen a new package.
const inspectedWithin = time.Minute

// checkPackages returns an error if a package of this device is older than one that has used the data.
func (s *supervisor) checkPackages(order *api.ServiceOrder) error {
	if order == nil || order.Spec == nil {
		return nil
	}
	return failover.CheckPackages(*order.Spec, s.readiness().packages)
}

// recordPackages tells the cluster which packages use the data. It is called after each inspection, which the restart of
// an upgraded unit causes, and at the end of a run, before another device can get the lock.
func (s *supervisor) recordPackages(ctx context.Context) {
	order := s.order.Load()
	r := s.current.Load()
	if s.data == nil || order == nil || order.Spec == nil || r == nil || !r.hasOpened() {
		return
	}
	installed := s.presentPackages(ctx)
	rolledBack := func() bool { return s.reporter.State() == api.ServiceRunning && s.data.Settled(s.RecordedStart()) }
	record := func(spec *service.Spec) bool { return failover.RecordPackages(spec, installed, rolledBack) }
	if !record(new(*order.Spec)) {
		return
	}
	err := redefine(ctx, s.agent, s.name, record)
	for client.Code(err) == api.CodeCompareFailed { // the end of a run has no next look
		err = redefine(ctx, s.agent, s.name, record)
	}
	if err != nil && ctx.Err() == nil {
		logf("the cluster does not know yet which packages use the data: %v", err)
	}
}

// presentPackages does not rely on the last inspection, because apt restarts a unit long before it ends.
func (s *supervisor) presentPackages(ctx context.Context) []api.UsedImage {
	all := slices.Clone(s.readiness().packages)
	if !dpkg.ChangedWithin(inspectedWithin) {
		return all
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for i, p := range all {
		all[i].Version = cmp.Or(dpkg.Version(ctx, p.Name), p.Version)
	}
	return all
}
