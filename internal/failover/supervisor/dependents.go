package supervisor

import (
	"context"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
)

// dependents has what an inspector knows of the units that depend on its service.
type dependents struct {
	systemd.DependentWatch
	ungated error
}

// tendDependents returns the jobs for the profile of this device.
func (i *inspector) tendDependents(ctx context.Context) []string {
	if len(i.units) == 0 {
		return nil
	}
	spec := i.acceptedSpec()
	spec.Meant = i.meant()
	i.dependents.ungated = i.dependents.Update(ctx, i.units[0].Manager, spec, i.held)
	for _, unit := range i.dependents.Started {
		logf("%s is started, because it has lost its start without the service", unit)
	}
	return i.dependents.Jobs
}

func (i *inspector) dependentWarnings(ctx context.Context) (all []api.ServiceWarning) {
	if err := i.dependents.ungated; err != nil {
		all = append(all, api.ServiceWarning{
			Cause: api.CauseJobUngated, Text: "a unit that requires it may run without it: " + err.Error(), Next: "sudo edgeraft service add " + i.name,
		})
	}
	if i.reporter.Holds() || i.stopped() {
		return all
	}
	order := i.order.Load()
	if order == nil || i.reference.theirs == nil {
		return all
	}
	holder := i.reference.theirs.Holder
	if len(systemd.Stranded(i.dependents.Found, systemd.Place{}, holder)) == 0 {
		return all // without asking for the name
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	here := systemd.PlaceOf(i.newestSpec(), order.Device, i.reference.nameOf(ctx, order.Device))
	return append(all, systemd.Stranded(i.dependents.Found, here, holder)...)
}
