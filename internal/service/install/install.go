// Package install puts a service of this device under a supervisor, and takes it out again.
//
// Add has three steps. It drafts the definition from that of the cluster and the given options
// (draft.go). It looks at the device, and may refuse (look.go). Only then does it change the cluster and
// the device (apply.go). A standby with more data than the service then asks whose data counts (contest.go).
package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/control"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Device is this device. Its methods need root's rights.
type Device struct {
	control.Cluster
	// Progress, if not nil, shows how far the copy of the data has got.
	Progress func(percent int, text string)
	// ChooseSide asks whose data the service is to use. Add needs it.
	ChooseSide func(context.Context) (Side, error)
	// Confirm returns an error unless the person agrees to strand this service. Remove needs it.
	Confirm func(ctx context.Context, name string) error
	manager systemd.Manager
}

// Add defines a service for the cluster or accepts its definition, and starts its supervisor here.
func (d *Device) Add(ctx context.Context, name string, options Options) error {
	var draft *draft
	var restarted bool
	err := service.Changes.Hold(ctx, func() (err error) {
		if draft, err = d.prepare(ctx, name, options); err != nil {
			return fmt.Errorf("%w. Nothing was changed", err)
		}
		restarted, err = d.commit(ctx, draft)
		return err
	})
	if err != nil {
		return err
	}
	if err := d.settleData(ctx, draft); err != nil {
		return err
	}
	return d.awaitOutcome(ctx, draft, restarted)
}

// prepare changes nothing.
func (d *Device) prepare(ctx context.Context, name string, options Options) (*draft, error) {
	draft, err := d.draft(ctx, name, options)
	if err == nil && options.autoData() {
		err = draft.chooseData(ctx)
	}
	if err != nil {
		return nil, err
	}
	return draft, d.look(ctx, draft)
}

// commit changes the cluster, and then this device.
func (d *Device) commit(ctx context.Context, draft *draft) (restarted bool, err error) {
	if draft.redefines() {
		if err := d.Agent.DefineService(ctx, draft.Spec); err != nil {
			return false, err
		}
	}
	d.describe(draft)
	// An interrupt must not leave the service stopped.
	if restarted, err = d.apply(context.WithoutCancel(ctx), draft); err != nil {
		return false, fmt.Errorf("%w; type the command again, or undo it: sudo edgeraft service remove %s", err, draft.Spec.Name)
	}
	return restarted, nil
}

// AddAll accepts all services of the cluster. It goes on after a service that this device cannot run.
func (d *Device) AddAll(ctx context.Context, options Options) error {
	if _, err := d.Agent.Locks(ctx); err != nil { // a device that has just joined catches up
		return err
	}
	status, err := d.Agent.Status(ctx)
	if err != nil {
		return err
	}
	defined := slices.DeleteFunc(status.Services, func(s api.Service) bool { return s.Spec == nil })
	if len(defined) == 0 {
		d.Say("The cluster has no services. To define one: sudo edgeraft service add SERVICE")
	}
	var failed []string
	for _, s := range defined {
		if err := d.Add(ctx, s.Name, options); err != nil {
			for line := range strings.SplitSeq(err.Error(), "\n") {
				d.Say("%s: %s", s.Name, line)
			}
			failed = append(failed, s.Name)
		}
		d.Say("")
	}
	if len(failed) > 0 {
		return errors.New("this device is no standby of " + strings.Join(failed, ", "))
	}
	return nil
}

// describe shows the definition that root accepts, and what the look has found.
func (d *Device) describe(draft *draft) {
	words := append([]string{draft.Spec.Name}, service.Flags(draft.Spec)...)
	heading := "Accepted on this device"
	if draft.defined == nil {
		heading = "Defined for the cluster"
	} else if draft.redefines() {
		heading = "Changed for the cluster"
	}
	d.Say("%s: %s", heading, format.Words(words))
	for _, note := range draft.notes {
		d.Say("  Note: %s", note)
	}
}

// awaitOutcome waits until the service runs here, or this device is its standby.
func (d *Device) awaitOutcome(ctx context.Context, draft *draft, restarted bool) error {
	name := draft.Spec.Name
	errNotReady := errors.New("not ready")
	s, err := d.Await(ctx, name, func(s api.Service) (bool, error) {
		if s.Device == draft.device {
			fresh := !restarted || s.Token != draft.before.Token || s.Pinned
			return fresh && s.State == api.ServiceRunning, control.Failure(s)
		}
		if b, _ := service.StandbyOn(s, draft.device); d.showCopy(b) || b.Reason == service.SupervisorStarts {
			return false, nil
		} else if !b.Ready {
			return false, errNotReady
		}
		return s.Device != "" || s.State == api.ServiceStopped, nil
	})
	here, _ := service.StandbyOn(s, draft.device)
	switch {
	case service.Copying(here):
		d.Say("The copy goes on in the background (%s). See: edgeraft service status %s", service.DescribeProgress(*here.Data), name)
		return nil
	case errors.Is(err, errNotReady):
		d.Say("This device is not ready to run %s: %s", name, here.Reason)
		return nil
	case err != nil:
		return err
	case s.Device == draft.device:
		d.Say("%s runs here.", name)
	case s.Device == "":
		d.Say("%s is stopped. This device is a ready standby.", name)
	default:
		d.Say("%s runs on %s. This device is a ready standby.", name, s.DeviceName)
	}
	if own := here.Version; own != "" && s.Version != "" && own != s.Version {
		d.Say("  Note: this device has %s, and %s has %s.", own, s.DeviceName, s.Version)
	}
	if draft.defined == nil || len(service.Unaccepted(draft.Spec, *draft.defined)) > 0 {
		d.Say("Now type on each other device that has it: sudo edgeraft service add %s", name)
	}
	return nil
}
