package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Pin keeps a service on the device that runs it.
func (c Cluster) Pin(ctx context.Context, s api.Service) error {
	if s.Device == "" {
		return fmt.Errorf("%s runs on no device, so it cannot be pinned; see: edgeraft service status %[1]s", s.Name)
	}
	if err := c.pinTo(ctx, s.Name, s.Device); err != nil {
		return err
	}
	now, err := c.Await(ctx, s.Name, func(now api.Service) (bool, error) { return now.Pinned || now.Device != s.Device, nil })
	if err != nil {
		return err
	}
	if !now.Pinned {
		return errors.Join(fmt.Errorf("%s has left %s meanwhile, and is not pinned", s.Name, s.DeviceName), c.pinTo(ctx, s.Name, ""))
	}
	c.Say("%s stays on %s, and runs there without a quorum. It does not fail over until: sudo edgeraft service unpin %[1]s", s.Name, s.DeviceName)
	return nil
}

func (c Cluster) pinTo(ctx context.Context, name, device string) error {
	return c.Update(ctx, name, func(spec *service.Spec) { spec.PinnedTo = device })
}

// Unpin asks the holder of a service to give up its pin.
func (c Cluster) Unpin(ctx context.Context, s api.Service) error {
	if err := c.pinTo(ctx, s.Name, ""); err != nil {
		return err
	}
	_, err := c.Await(ctx, s.Name, func(s api.Service) (bool, error) {
		if s.Pinned && s.State == api.ServiceUnknown {
			return false, fmt.Errorf("%s does not answer, and keeps the pin until it does; if it is off, type: sudo edgeraft service unpin --force %s", s.DeviceName, s.Name)
		}
		return !s.Pinned, nil
	})
	if err == nil {
		c.Say("%s is not pinned, and can fail over.", s.Name)
	}
	return err
}

// Evict frees a pinned lock. The caller knows that the service does not run on its holder.
func (c Cluster) Evict(ctx context.Context, name string) error {
	if err := c.pinTo(ctx, name, ""); err != nil {
		return err
	}
	locks, err := c.Agent.Locks(ctx)
	if err != nil {
		return err
	}
	for _, l := range locks.Locks {
		if l.Name == name && l.Pin != 0 {
			return c.Agent.UnpinLock(ctx, name, l.Pin, true)
		}
	}
	return nil
}
