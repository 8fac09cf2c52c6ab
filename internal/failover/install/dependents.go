package install

import (
	"context"
	"fmt"
	"os"

	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

// lookAtDependents names the units that do not move with the service, and prepares the gates of the jobs among them.
func (d *Device) lookAtDependents(ctx context.Context, draft *draft) error {
	all, err := d.Systemd.Dependents(ctx, draft.Spec)
	if err != nil {
		return err
	}
	for _, dependent := range all {
		if note := dependent.Note(systemd.PlaceOf(draft.Spec, draft.device, draft.deviceName)); note != "" {
			draft.note("%s", note)
		}
		for _, trigger := range dependent.Triggers {
			if service.Meant(draft.Spec, trigger) {
				draft.note("--accept %s has no effect on the unit that it starts. For that, give --accept %s", trigger, dependent.Name)
			}
		}
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	draft.jobGates = systemd.Files{Spec: draft.Spec, Program: program}.JobGates(all)
	return nil
}

func (d *Device) gateJobs(ctx context.Context, draft *draft) error {
	changed, err := draft.jobGates.Install(d.Root, draft.Spec.Name)
	if err != nil || !changed {
		return err
	}
	return d.Systemd.Reload(ctx)
}
