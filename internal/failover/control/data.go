package control

import (
	"context"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// ChangeData calls change, which gives a service other data, and waits until the service runs on that.
func (c Cluster) ChangeData(ctx context.Context, name string, change func() error) error {
	before, _ := c.Find(ctx, name) // a lock that nobody waits for is no service
	if err := change(); err != nil {
		return err
	}
	if before.Spec != nil && before.Spec.Stopped {
		c.Say("%s has that data now, and is stopped. To start it, type: edgeraft service start %[1]s", name)
		return nil
	}
	if !c.waitsOn(ctx, before) { // a restart would end that wait
		if err := c.ForgetFailures(ctx, name); err != nil {
			return fmt.Errorf("%s has that data now, but its standbys still count as failed: %w; type: sudo edgeraft service restart %[1]s", name, err)
		}
	}
	s, err := c.Await(ctx, name, func(s api.Service) (bool, error) {
		set, err := c.Agent.Data(ctx, name, "")
		onChosen := err == nil && set.Token == s.Token && slices.Contains(set.Current, s.Device)
		if s.State == api.ServiceRunning && s.Token > before.Token && onChosen {
			return true, nil
		}
		if s.Token > before.Token && service.AwaitsPerson(s) {
			return true, nil
		}
		if s.Device == "" && !service.HasStandby(s) {
			return false, notReady(s, set)
		}
		if s.Token > before.Token {
			return false, Failure(s)
		}
		return false, nil // a failure is still that of the data from before
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s has that data now, and its start goes on without this command; see: edgeraft service status %[1]s", name)
	}
	if err != nil {
		return fmt.Errorf("%s has that data now, but does not run on it: %w", name, err)
	}
	if s.State != api.ServiceRunning {
		c.Say("%s has that data now, on %s: %s", name, s.DeviceName, s.Detail)
		return nil
	}
	c.Say("%s runs on that data, on %s.", name, s.DeviceName)
	return nil
}

// waitsOn reports whether the chosen data is on the device that has waited for a person before the choice.
func (c Cluster) waitsOn(ctx context.Context, before api.Service) bool {
	if !service.AwaitsPerson(before) {
		return false
	}
	set, err := c.Agent.Data(ctx, before.Name, "")
	return err == nil && slices.Contains(set.Current, before.Device)
}

// notReady returns the reason why the device with the chosen data does not take the service.
func notReady(s api.Service, set api.DataSet) error {
	for _, b := range s.Standbys {
		if slices.Contains(set.Current, b.Device) {
			return fmt.Errorf("%s is not ready: %s", b.DeviceName, b.Reason)
		}
	}
	return Failure(s)
}

// ForgetFailures makes standbys of the devices on which the service has failed with the data from before.
func (c Cluster) ForgetFailures(ctx context.Context, name string) error {
	s, _ := c.Find(ctx, name) // after an error there is no definition
	failed := func(b api.Standby) bool { return b.Failed }
	if s.Spec == nil || !slices.ContainsFunc(s.Standbys, failed) {
		return nil
	}
	return c.Update(ctx, name, func(spec *service.Spec) { spec.Restarts++ })
}
