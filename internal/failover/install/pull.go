package install

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// pullMissing gets the holder's images for which a device with --allow-pull would be refused. Those that it only has
// in an earlier version are left to its supervisor. pending is true if a dry run has found work.
func (d *Device) pullMissing(ctx context.Context, name string, options Options) (pending bool, err error) {
	accepted, _ := d.Root.LoadAccepted(name) // a new standby has none
	set(&accepted.AllowPull, options.AllowPull)
	if !accepted.AllowPull {
		return false, nil
	}
	project, wanted, err := d.wantedImages(ctx, name, options)
	if err != nil {
		return false, fmt.Errorf("%w. Nothing was changed", err)
	}
	for _, w := range wanted {
		switch {
		case w.Replaces:
		case options.DryRun:
			d.Say("  Step: pull %s", format.Printable(w.Reference))
			pending = true
		default:
			d.Say("Pulls %s.", format.Printable(w.Reference))
			if err := project.Supply(ctx, w); err != nil {
				return false, fmt.Errorf("%w. If no registry has it, build or load it here", err)
			}
		}
	}
	if pending {
		d.Say("Nothing was changed.")
	}
	return pending, nil
}

func (d *Device) wantedImages(ctx context.Context, name string, options Options) (*compose.Project, []compose.Wanted, error) {
	draft, err := d.draft(ctx, name, options)
	if err != nil || draft.Spec.Compose == "" {
		return nil, nil, err
	}
	resolved, err := compose.Resolve(ctx, draft.Spec)
	if err != nil {
		return nil, nil, err
	}
	project, err := compose.New(draft.Spec, resolved)
	if err != nil {
		return nil, nil, err
	}
	wanted, err := project.Wanted(ctx, d.askForProfile(ctx, draft).Profile, draft.Spec)
	return project, wanted, err
}
