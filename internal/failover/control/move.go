package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// proofTime is the time for which a service must keep running on a standby to pass its rehearsal.
const proofTime = 3 * time.Second

// Move moves a service to a member, or to any ready standby if the member has no ID.
func (c Cluster) Move(ctx context.Context, s api.Service, to api.Member) (api.Service, error) {
	switch {
	case s.Pinned:
		return s, pinned(s)
	case s.Device == "":
		return s, fmt.Errorf("%s runs on no device, so there is nothing to move; see: edgeraft service status %[1]s", s.Name)
	case s.Device == to.ID:
		c.Say("%s runs on %s already.", s.Name, s.DeviceName)
		return s, c.Place(ctx, s, to.ID)
	}
	var target api.Standby
	from, err := c.Await(ctx, s.Name, func(s api.Service) (_ bool, err error) {
		target, err = readyStandby(s, to)
		return err == nil, err
	})
	if err != nil {
		return s, err
	}
	if err := c.Place(ctx, from, target.Device); err != nil {
		return s, err
	}
	began := time.Now()
	if _, err := c.Agent.MoveLock(ctx, s.Name, target.Device); err != nil {
		return s, err
	}
	s, err = c.Await(ctx, s.Name, func(s api.Service) (bool, error) {
		if s.Token == from.Token {
			return false, calledOff(s, target) // and no Failure: it may be moved because it fails there
		}
		return s.State == api.ServiceRunning, Failure(s)
	})
	if err != nil {
		return s, err
	}
	if s.Device != target.Device {
		return s, fmt.Errorf("%s did not take %s over, which runs on %s; see: edgeraft service status %[2]s", target.DeviceName, s.Name, s.DeviceName)
	}
	c.Say("%s moved from %s to %s in %.1f s.", s.Name, from.DeviceName, s.DeviceName, time.Since(began).Seconds())
	if target.Differs != "" {
		c.Say("  Note: it may not run as before, because on %s %s.", target.DeviceName, target.Differs)
	}
	return s, nil
}

// Place keeps the service from returning to a device other than the one that a person has chosen.
func (c Cluster) Place(ctx context.Context, s api.Service, device string) error {
	return c.amend(ctx, s, func(spec *service.Spec) bool { return failover.Place(spec, device) })
}

// calledOff returns an error if the holder goes on, because its successor has fallen behind.
func calledOff(s api.Service, target api.Standby) error {
	if b, ok := service.StandbyOn(s, target.Device); ok && !b.Ready && s.State == api.ServiceRunning {
		return fmt.Errorf("%s stays on %s, because %s is no longer ready: %s", s.Name, s.DeviceName, b.DeviceName, b.Reason)
	}
	return nil
}

func readyStandby(s api.Service, to api.Member) (api.Standby, error) {
	if to.ID == "" {
		if i := slices.IndexFunc(s.Standbys, func(b api.Standby) bool { return b.Ready && b.Differs == "" }); i >= 0 {
			return s.Standbys[i], nil
		}
		if i := slices.IndexFunc(s.Standbys, func(b api.Standby) bool { return b.Ready }); i >= 0 {
			return s.Standbys[i], nil
		}
		return api.Standby{}, fmt.Errorf("%s has no ready standby; see: edgeraft service status %[1]s", s.Name)
	}
	b, ok := service.StandbyOn(s, to.ID)
	switch {
	case !ok:
		return b, fmt.Errorf("%s is not a standby for %s; type there: sudo edgeraft service add %[2]s", to.Name, s.Name)
	case !b.Ready:
		return b, fmt.Errorf("%s is not ready: %s", b.DeviceName, b.Reason)
	}
	return b, nil
}

// Test moves a service to each standby, and then back to its device.
func (c Cluster) Test(ctx context.Context, s api.Service) error {
	switch {
	case s.Pinned:
		return pinned(s)
	case s.State != api.ServiceRunning:
		return fmt.Errorf("%s is %s, and only a running service can be tested; see: edgeraft service status %[1]s", s.Name, s.State)
	case len(s.Standbys) == 0:
		return fmt.Errorf("%s has no standby; type on another device: sudo edgeraft service add %[1]s", s.Name)
	}
	home := s
	var failed []string
	for _, b := range home.Standbys {
		var err error
		if s, err = c.Move(ctx, s, api.Member{ID: b.Device, Name: b.DeviceName}); err == nil {
			err = c.keepsRunning(ctx, s)
		}
		if err != nil {
			c.Say("%s failed the test: %v", b.DeviceName, err)
			failed = append(failed, b.DeviceName)
			continue
		}
		c.notePassed(ctx, home.Name, b)
	}
	s, err := c.Await(ctx, home.Name, func(s api.Service) (bool, error) { return s.Device != "", Failure(s) })
	if err == nil && s.Device != home.Device {
		_, err = c.Move(ctx, s, api.Member{ID: home.Device, Name: home.DeviceName})
	}
	if err != nil {
		return fmt.Errorf("move %s back to %s: %w", home.Name, home.DeviceName, err)
	}
	if len(failed) > 0 {
		return fmt.Errorf("%s would not fail over to %s", home.Name, strings.Join(failed, ", "))
	}
	c.Say("%s ran on each standby, and is back on %s.", home.Name, home.DeviceName)
	return nil
}

func (c Cluster) keepsRunning(ctx context.Context, run api.Service) error {
	began := time.Now()
	ended := func(s api.Service) bool { return s.Token != run.Token || s.State != api.ServiceRunning }
	s, err := c.Await(ctx, run.Name, func(s api.Service) (bool, error) { return ended(s) || time.Since(began) >= proofTime, nil })
	if err == nil && ended(s) {
		err = fmt.Errorf("it did not keep running: %s", c.Quoted(ctx, s).Detail)
	}
	return err
}

// notePassed lets a standby of another architecture count as equal from now on.
func (c Cluster) notePassed(ctx context.Context, name string, b api.Standby) {
	if b.Differs == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, extraTimeout)
	defer cancel()
	if _, err := c.Agent.CallProgram(ctx, name, failover.TopicTestPassed, b.Device, nil); err != nil {
		c.Say("%s has passed, but cannot remember that: %v", b.DeviceName, err)
	}
}

// Drain moves all services off a device, and keeps them off. Without force it changes nothing if a
// service would stop.
func (c Cluster) Drain(ctx context.Context, device api.Member, force bool) error {
	status, err := c.Agent.Status(ctx)
	if err != nil {
		return err
	}
	here := slices.DeleteFunc(slices.Clone(status.Services), func(s api.Service) bool { return s.Device != device.ID })
	for _, s := range here {
		if s.Pinned {
			return pinned(s)
		}
		if s.Spec != nil && !service.HasStandby(s) && !force {
			return fmt.Errorf("%s has no ready standby, and would stop; nothing was changed. To drain anyway, add --force", s.Name)
		}
	}
	if err := c.Agent.Drain(ctx, device.ID, true); err != nil {
		return err
	}
	var errs []error
	for _, s := range status.Services {
		errs = append(errs, c.amend(ctx, s, func(spec *service.Spec) bool { return failover.Shun(spec, device.ID) }))
	}
	for _, s := range here {
		errs = append(errs, c.leave(ctx, s))
	}
	for _, line := range quorumWarning(status, device) {
		c.Say("%s", line)
	}
	return errors.Join(errs...)
}

// quorumWarning tells what to do if the quorum ends when the drained devices are switched off.
func quorumWarning(status api.Status, drained api.Member) (lines []string) {
	if service.QuorumWithout(status.Members, func(m api.Member) bool { return m.Drained || m.ID == drained.ID }) {
		return nil
	}
	for _, s := range status.Services {
		needsQuorum := s.Spec != nil && !s.Spec.Stopped && !s.Pinned
		if needsQuorum && (s.Device != drained.ID || service.HasStandby(s)) {
			lines = append(lines, "  sudo edgeraft service pin "+s.Name)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return slices.Insert(lines, 0, "Warning: without the drained devices there is no quorum, and the services stop. Before you switch them off, type:")
}

// leave waits until a service has left its drained device.
func (c Cluster) leave(ctx context.Context, s api.Service) error {
	target, alone := readyStandby(s, api.Member{})
	switch {
	case alone != nil && s.Spec == nil:
		c.Say("%s runs on until it ends: no other device waits for its lock.", s.Name)
		return nil
	case alone != nil:
		c.Say("%s stops: it has no ready standby.", s.Name)
		_, err := c.Await(ctx, s.Name, func(now api.Service) (bool, error) { return now.Token != s.Token, nil })
		return err
	}
	// A supervisor leaves by itself, and may have done so. A plain wrapper must be asked.
	if now, err := c.Find(ctx, s.Name); err == nil && now.Token == s.Token {
		if _, err := c.Agent.MoveLock(ctx, s.Name, target.Device); err != nil && s.Spec == nil {
			return err
		}
	}
	moved, err := c.Await(ctx, s.Name, func(now api.Service) (bool, error) {
		if now.Token == s.Token && s.Spec == nil { // a plain wrapper is not asked again
			return false, cmp.Or(calledOff(now, target), Failure(now))
		}
		return now.State == api.ServiceRunning && now.Token > s.Token, Failure(now)
	})
	if err == nil {
		c.Say("%s runs on %s.", s.Name, moved.DeviceName)
	}
	return err
}
