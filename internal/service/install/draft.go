package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/compat/unit"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
)

// draft is a service as it will be after Add.
type draft struct {
	service.Accepted
	device   string            // ID of this device
	defined  *service.Spec     // the cluster's definition before, or nil
	previous *service.Accepted // this device's before, or nil
	before   api.Service

	units    []systemd.Description
	resolved []byte   // the Compose configuration
	chosen   []string // the folders of AutoData
	notes    []string
}

func (d *draft) note(format string, args ...any) {
	d.notes = append(d.notes, fmt.Sprintf(format, args...))
}

func (d *draft) redefines() bool { return d.defined == nil || !reflect.DeepEqual(*d.defined, d.Spec) }

func (d *Device) draft(ctx context.Context, name string, options Options) (*draft, error) {
	name = strings.TrimSuffix(name, ".service")
	order, err := d.Agent.Service(ctx, name, "")
	if err == nil && order.Spec == nil && options.Units == nil && options.Compose == nil {
		name = d.withoutAlias(ctx, name)
		order, err = d.Agent.Service(ctx, name, "")
	}
	if err != nil {
		return nil, err
	}
	status, err := d.Agent.Status(ctx)
	if err != nil {
		return nil, err
	}
	draft := &draft{device: order.Device, defined: order.Spec}
	draft.before, _ = service.Find(status.Services, name)
	if err := draft.begin(name); err != nil {
		return nil, err
	}
	if draft.Agent, err = filepath.Abs(d.Agent.Socket()); err != nil {
		return nil, err
	}
	if err := options.applyTo(&draft.Accepted); err != nil {
		return nil, err
	}
	if len(draft.Spec.Units) == 0 && draft.Spec.Compose == "" {
		draft.Spec.Units = []string{unitName(name)}
	}
	if err := d.resolveUnits(ctx, draft); err != nil {
		return nil, err
	}
	return draft, draft.sumCompose(options.Compose != nil)
}

// withoutAlias returns the real name of a unit, so that all devices use one lock for it.
func (d *Device) withoutAlias(ctx context.Context, name string) string {
	found, err := d.manager.Describe(ctx, unitName(name))
	if err != nil || slices.Contains(service.AcceptedNames(), name) {
		return name
	}
	return strings.TrimSuffix(found.Name, ".service")
}

// begin starts from the cluster's definition. A cluster without one gets what this device has.
func (d *draft) begin(name string) error {
	d.Spec.Name = name
	previous, err := service.LoadAccepted(name)
	switch {
	case err == nil:
		d.previous = &previous
		d.Accepted = previous
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case unit.Wrapped(name):
		options, err := wrapperOptions(unit.Flags(name))
		if err == nil {
			err = options.applyTo(&d.Accepted)
		}
		if err != nil {
			return err
		}
		d.note("the drop-in of an earlier release is converted. Its options were: %s", cmp.Or(strings.Join(unit.Flags(name), " "), "none"))
	}
	if d.defined != nil {
		d.Spec = *d.defined
	}
	return nil
}

// resolveUnits replaces aliases by real names, and a unit that only stands for others by those.
func (d *Device) resolveUnits(ctx context.Context, draft *draft) error {
	var names []string
	for _, name := range draft.Spec.Units {
		if strings.HasSuffix(name, "@.service") {
			return fmt.Errorf("%s is a template: name one of its instances, like %s1", name, strings.TrimSuffix(name, ".service"))
		}
		found, err := d.manager.Describe(ctx, name)
		if err != nil {
			return err
		}
		parts := []string{found.Name}
		if len(found.Parts) > 0 {
			parts = found.Parts
			draft.note("%s has no process of its own, and stands for %s.", name, strings.Join(parts, ", "))
		}
		for _, part := range parts {
			if found, err = d.manager.Describe(ctx, part); err != nil {
				return err
			}
			draft.units = append(draft.units, found)
			names = append(names, part)
		}
	}
	draft.Spec.Units = names
	return nil
}

// sumCompose decides whether this device's Compose file becomes that of the cluster. It does if the
// person names it, or has edited the version that the cluster has. A file that is merely behind does not.
func (d *draft) sumCompose(named bool) error {
	if d.Spec.Compose == "" {
		d.Spec.ComposeSum = ""
		return nil
	}
	sum, err := compose.Sum(d.Spec.Compose)
	if err != nil {
		return err
	}
	edited := d.previous != nil && d.previous.Spec.ComposeSum == d.Spec.ComposeSum
	if sum != d.Spec.ComposeSum && !named && !edited {
		return fmt.Errorf("%s differs from the file with which %s was defined; copy that one here, or make this one the definition with --compose", d.Spec.Compose, d.Spec.Name)
	}
	d.Spec.ComposeSum = sum
	return nil
}
