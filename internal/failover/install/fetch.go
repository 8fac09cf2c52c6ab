package install

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/fetch"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// fetch gives this device the files and images of the holder. pending is true if a dry run has found work.
func (d *Device) fetch(ctx context.Context, name string, dryRun bool) (pending bool, err error) {
	order, err := d.Agent.Service(ctx, name, "")
	switch {
	case err != nil:
		return false, err
	case order.Spec == nil:
		return false, fmt.Errorf("the cluster has no service %s, so there is nothing to fetch", name)
	case order.Spec.Compose == "":
		return false, fmt.Errorf("--fetch is for Compose projects, and %s is not one", name)
	}
	bundle, from, err := d.askForFiles(ctx, name, order.Device)
	if err != nil {
		return false, err
	}
	if order, err = d.Agent.Service(ctx, name, ""); err != nil { // the answer may have waited for an adoption
		return false, err
	}
	if order.Spec == nil || order.Spec.ComposeSum != bundle.Sum {
		return false, fmt.Errorf("%s does not have the files with which %s is defined; see: edgeraft service status %[2]s", from, name)
	}
	changes, err := fetch.Plan(*order.Spec, bundle)
	if err != nil {
		return false, err
	}
	lacking, err := lackingImages(ctx, bundle.Images)
	if err != nil {
		return false, err
	}
	d.showFetch(from, bundle, changes)
	if dryRun {
		return d.planFetch(changes, lacking), nil
	}
	for _, image := range lacking {
		d.Say("Pulls %s.", format.Printable(image.Reference))
		if err := image.Pull(ctx); err != nil {
			return false, fmt.Errorf("%w. If no registry has it, build or load it here. No file was changed", err)
		}
	}
	return false, d.replaceFiles(*order.Spec, bundle, changes)
}

// sourcesOf returns the devices that may have the files in use: the holder, or without one the standbys. Those
// that are ready go first.
func sourcesOf(s api.Service, self string) (sources []api.Standby) {
	if s.Device != "" {
		return []api.Standby{{Device: s.Device, DeviceName: s.DeviceName}}
	}
	for _, b := range s.Standbys {
		switch {
		case b.Device == self:
		case b.Ready && b.Differs == "":
			sources = slices.Insert(sources, 0, b)
		default:
			sources = append(sources, b)
		}
	}
	return sources
}

func (d *Device) askForFiles(ctx context.Context, name, self string) (bundle fetch.Bundle, from string, err error) {
	s, err := d.Find(ctx, name)
	if err != nil {
		return bundle, "", err
	}
	if s.Device == self {
		return bundle, "", fmt.Errorf("this device holds %s, so type --fetch on its standbys", name)
	}
	err = errors.New("no other device has the service")
	for _, source := range sourcesOf(s, self) {
		var text []byte
		if text, err = d.Agent.CallProgram(ctx, name, fetch.Topic, source.Device, nil); err == nil {
			err = json.Unmarshal(text, &bundle)
		}
		if err == nil && s.Device == "" && s.Spec != nil && s.Spec.ComposeSum != bundle.Sum {
			err = errors.New("they are not those of the definition")
		}
		if err == nil {
			return bundle, source.DeviceName, nil
		}
		err = fmt.Errorf("ask %s for its files: %w", source.DeviceName, err)
	}
	if s.Device == "" {
		err = fmt.Errorf("%w. Without a holder, change the files by hand, pull the images, and type the command without --fetch", err)
	}
	return bundle, "", err
}

func lackingImages(ctx context.Context, all []compose.Image) (lacking []compose.Image, err error) {
	for _, image := range all {
		lacks, err := image.Lacking(ctx)
		if err != nil {
			return nil, err
		}
		if lacks {
			lacking = append(lacking, image)
		}
	}
	return lacking, nil
}

func (d *Device) showFetch(from string, bundle fetch.Bundle, changes []fetch.Change) {
	if len(changes) == 0 {
		d.Say("This device has the files of %s.", from)
	}
	for _, c := range changes {
		d.Say("%s, as %s has it:", format.Printable(c.Path), from)
		for _, line := range c.Lines() {
			d.Say("  %s", format.Printable(line))
		}
	}
	for _, path := range bundle.Withheld {
		d.Say("  Note: copy %s yourself. It is a link, lies outside of the project's folder, or is too large.", format.Printable(path))
	}
}

func (d *Device) planFetch(changes []fetch.Change, lacking []compose.Image) (pending bool) {
	for _, image := range lacking {
		d.Say("  Step: pull %s", format.Printable(image.Reference))
	}
	if pending = len(changes) > 0 || len(lacking) > 0; pending {
		d.Say("Nothing was changed.")
	}
	return pending
}

func (d *Device) replaceFiles(spec service.Spec, bundle fetch.Bundle, changes []fetch.Change) error {
	if err := fetch.MakeFolder(spec, bundle.Folder); err != nil {
		return err
	}
	for _, c := range changes {
		kept, err := c.Apply(spec, time.Now())
		if err != nil {
			return fmt.Errorf("replace %s: %w", c.Path, err)
		}
		if kept != "" {
			d.Say("The file of this device is kept as %s.", format.Printable(kept))
		}
	}
	return nil
}
