// Package install puts a service of this device under a supervisor, and takes it out again.
//
// Add has three steps. It drafts the definition from that of the cluster and the given options
// (draft.go). It looks at the device, and may refuse (look.go). Only then does it change the cluster and
// the device (apply.go), and returns to what ran before if that fails (undo.go). A standby with more data than the service then asks whose data counts (contest.go).
package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// Add defines a service for the cluster or accepts its definition, and starts its supervisor here.
func (d *Device) Add(ctx context.Context, name string, options Options) error {
	if options.Fetch {
		pending, err := d.fetch(ctx, name, options.DryRun)
		if err != nil {
			return err
		}
		if pending {
			return nil // a dry run cannot plan with files that it has not fetched
		}
	}
	if pending, err := d.pullMissing(ctx, name, options); pending || err != nil {
		return err
	}
	if options.DryRun {
		return d.plan(ctx, name, options)
	}
	var draft *draft
	var restarted bool
	var failure error
	err := d.changes().Hold(ctx, func() (err error) {
		draft, err = d.define(ctx, name, options)
		if client.Code(err) == api.CodeCompareFailed { // the supervisor may just have adopted a person's containers
			draft, err = d.define(ctx, name, options)
		}
		if err != nil {
			return err
		}
		d.describe(draft, "Defined for the cluster", "Changed for the cluster", "Accepted on this device")
		// An interrupt must not leave the service stopped.
		restarted, failure = d.apply(context.WithoutCancel(ctx), draft)
		return nil
	})
	switch {
	case err != nil:
		return err
	case failure != nil && draft.undoMode() != stay:
		return d.undo(ctx, draft, failure)
	case failure != nil:
		return fmt.Errorf("%w; type the command again, or undo it: sudo edgeraft service remove %s", failure, draft.Spec.Name)
	}
	if err := d.settleData(ctx, draft); err != nil {
		return err
	}
	return d.tellOutcome(ctx, draft, restarted)
}

// define changes only the cluster.
func (d *Device) define(ctx context.Context, name string, options Options) (*draft, error) {
	draft, err := d.prepare(ctx, name, options)
	if err != nil {
		return nil, fmt.Errorf("%w. Nothing was changed", err)
	}
	if !draft.redefines() {
		return draft, nil
	}
	return draft, d.Agent.DefineService(ctx, draft.Spec)
}

// prepare changes nothing.
func (d *Device) prepare(ctx context.Context, name string, options Options) (*draft, error) {
	draft, err := d.draft(ctx, name, options)
	if err == nil && options.autoData() {
		err = draft.chooseData(ctx, d.Agree)
	}
	if err != nil {
		return nil, err
	}
	return draft, d.look(ctx, draft)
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
		own := options
		own.Fetch = options.Fetch && s.Spec.Compose != ""
		if err := d.Add(ctx, s.Name, own); err != nil {
			for line := range strings.SplitSeq(err.Error(), "\n") {
				d.Say("%s: %s", s.Name, line)
			}
			failed = append(failed, s.Name)
		}
		d.Say("")
	}
	if len(failed) > 0 {
		return errors.New("this device is not a standby for " + strings.Join(failed, ", "))
	}
	return nil
}
