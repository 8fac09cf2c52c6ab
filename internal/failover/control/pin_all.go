package control

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// Pinnable returns the services that are meant to run. A program under a plain lock cannot be pinned.
func (c Cluster) Pinnable(ctx context.Context) ([]api.Service, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	var all []api.Service
	for _, s := range status.Services {
		switch {
		case s.Spec == nil:
			c.Say("%s is left out: a program under a plain lock cannot be pinned.", s.Name)
		case s.Spec.Stopped:
			c.Say("%s is left out: it is stopped.", s.Name)
		default:
			all = append(all, s)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("there is no service to pin; see: edgeraft service status")
	}
	return all, nil
}

// PinAll pins each service to its holder. One that fails does not hold up the others.
func (c Cluster) PinAll(ctx context.Context, all []api.Service) error {
	if !c.HasQuorum(ctx, all[0].Name) {
		return errors.New("a pin needs a quorum; if the other devices are off, type: sudo edgeraft service pin --force --all")
	}
	_, err := those(all, func(s api.Service) error { return c.Pin(ctx, s) })
	return err
}

// UnpinAll ends all pins. One that fails does not hold up the others.
func (c Cluster) UnpinAll(ctx context.Context) error {
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	pinned := slices.DeleteFunc(status.Services, func(s api.Service) bool { return !hasPin(s) })
	if len(pinned) == 0 {
		c.Say("No service is pinned.")
		return nil
	}
	if !c.HasQuorum(ctx, pinned[0].Name) {
		return errUnpinAlone
	}
	_, err = those(pinned, func(s api.Service) error {
		if err := c.Unpin(ctx, s); err != nil {
			return fmt.Errorf("unpin %s: %w", s.Name, err)
		}
		return nil
	})
	return err
}

// hasPin also counts a pin that the holder has yet to take.
func hasPin(s api.Service) bool {
	if s.Spec == nil {
		return false
	}
	return s.Pinned || s.Spec.PinnedTo != ""
}

// those returns the services for which a step succeeds, and the errors of the others.
func those(all []api.Service, step func(api.Service) error) (passed []api.Service, failures error) {
	for _, s := range all {
		if err := step(s); err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		passed = append(passed, s)
	}
	return passed, failures
}
