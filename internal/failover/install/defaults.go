package install

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
)

// isNew reports whether neither the cluster nor this device has a definition. Only a new service gets the
// defaults, so a stored definition keeps its meaning.
func (d *draft) isNew() bool { return d.defined == nil && d.previous == nil }

// chooseFreeze makes --freeze the default of a new service with data, because a program may need longer to save
// than the end of a lease allows.
func (d *draft) chooseFreeze(ctx context.Context, root failover.Root, surveys []failover.Survey) {
	decided := d.namesFreeze || d.Spec.Freeze || d.Spec.Fast
	if decided || len(d.Spec.Data) == 0 || len(d.definedData().Data) > 0 {
		return
	}
	if !d.isNew() {
		d.note("a network outage still stops the service. To pause it instead, add: --freeze")
		return
	}
	d.observe(ctx, surveys)
	if why := d.againstFreeze(surveys, fence.CheckKernelFreezes(root)); why != "" {
		d.note("a network outage stops the service, and does not pause it, because %s.", why)
		return
	}
	d.Spec.Freeze = true
	d.note("a network outage pauses the service, without a signal. If the program must then make hardware safe, add: --freeze=false")
}

// againstFreeze returns the reason why a pause would be unsafe or impossible, or "".
func (d *draft) againstFreeze(surveys []failover.Survey, kernel error) string {
	if kernel != nil {
		return kernel.Error()
	}
	for _, u := range d.units {
		if err := u.Unfreezable(); err != nil {
			return err.Error()
		}
	}
	var devices []string
	for _, survey := range surveys {
		if survey.Privileged {
			return "a privileged container may drive hardware"
		}
		devices = append(devices, survey.Devices...)
	}
	for _, part := range d.observed {
		devices = append(devices, part.Hardware...)
	}
	if len(devices) > 0 {
		return "it uses " + slices.Min(devices)
	}
	return ""
}
