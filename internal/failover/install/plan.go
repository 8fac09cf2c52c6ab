package install

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// plan prints what Add would do.
func (d *Device) plan(ctx context.Context, name string, options Options) error {
	d.Agree = nil // a plan asks no question
	draft, err := d.prepare(ctx, name, options)
	if err != nil {
		return err
	}
	files, err := d.changedFiles(draft)
	if err != nil {
		return err
	}
	d.describe(draft, "Would define for the cluster", "Would change for the cluster", "Would accept on this device")
	for _, step := range draft.steps(files) {
		d.Say("  Step: %s", step)
	}
	d.Say("Nothing was changed.")
	return nil
}

// steps returns the changes to this device, in their order.
func (d *draft) steps(files []file) (steps []string) {
	restarts := d.restarts(files)
	switch running := d.running(); {
	case !restarts:
	case d.holds():
		steps = append(steps, "stop "+d.Spec.Name)
	case len(running) > 0:
		steps = append(steps, "stop "+strings.Join(running, ", "))
	}
	for _, f := range files {
		steps = append(steps, "write "+format.Word(f.path))
	}
	for _, path := range slices.Sorted(maps.Keys(d.jobGates)) {
		if !(file{path: path, text: []byte(d.jobGates[path])}).current() {
			steps = append(steps, "write "+format.Word(path))
		}
	}
	if len(d.project.Remade) > 0 {
		steps = append(steps, fmt.Sprintf("make the containers %s anew; their volumes stay, and their other files do not", strings.Join(d.project.Remade, ", ")))
	}
	switch {
	case !restarts:
		return append(steps, "leave "+d.Spec.Name+" running")
	case d.Spec.Stopped:
		return append(steps, "become a standby; "+d.Spec.Name+" stays stopped")
	case d.before.Device != "" && !d.holds():
		return append(steps, "become a standby of "+d.before.DeviceName)
	}
	return append(steps, "start "+d.Spec.Name+" under its lock")
}

// running names the parts that ran when the command began.
func (d *draft) running() (parts []string) {
	for _, u := range d.units {
		if u.Active {
			parts = append(parts, u.Name)
		}
	}
	return append(parts, d.project.Running...)
}

// describe shows the definition that root accepts, and what the look has found.
func (d *Device) describe(draft *draft, defines, changes, accepts string) {
	heading := accepts
	if draft.defined == nil {
		heading = defines
	} else if draft.redefines() {
		heading = changes
	}
	flags := service.Flags(draft.Spec)
	d.Say("%s: %s", heading, format.Words(append([]string{draft.Spec.Name}, flags...)))
	if draft.defined != nil {
		if gone := slices.DeleteFunc(service.Flags(*draft.defined), func(flag string) bool { return slices.Contains(flags, flag) }); len(gone) > 0 {
			d.Say("  Note: for all devices, this ends %s", format.Words(gone))
		}
	}
	for _, note := range draft.notes {
		d.Say("  Note: %s", note)
	}
}
