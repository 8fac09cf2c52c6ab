package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/service"
)

// KeepRunning ends failover for a service on all devices, and runs it on this one without edgeraft. The
// program restarts once, because its processes cannot leave the slice that fences them.
//
// The cluster stops the service before this device opens its gate, and the other gates stay. A supervisor
// starts nothing while the definition is stopped or absent, so no interruption leads to a second copy.
func (d *Device) KeepRunning(ctx context.Context, name string) error {
	name = d.withoutAlias(ctx, strings.TrimSuffix(name, ".service"))
	return d.changes().Hold(ctx, func() error {
		status, err := d.Agent.Status(ctx)
		if err != nil {
			return err
		}
		if !d.HasQuorum(ctx, name) {
			return errors.New("only a cluster with a quorum can end failover, so nothing was changed; " + control.RunAloneHint(name))
		}
		set, err := d.Agent.Data(ctx, name, "")
		if err != nil {
			return fmt.Errorf("ask which devices have the data: %w. Nothing was changed", err)
		}
		s, _ := service.Find(status.Services, name)
		s.Name = name
		copies := control.DataCopiesOf(s, set, status.Members, set.Device)
		if err := refuseKeeping(s, set.Holder == set.Device, memory.Held(d.Root, name), copies); err != nil {
			return fmt.Errorf("%w. Nothing was changed", err)
		}
		accepted, err := d.Root.LoadAccepted(name)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s has no supervisor on this device; first type: sudo edgeraft service add %[1]s", name)
		} else if err != nil {
			return err
		}
		if err := d.stopLast(ctx, s, set.Device); err != nil {
			return fmt.Errorf("%w. Failover has not ended; if %s is stopped now, type: sudo edgeraft service start %[2]s", err, name)
		}
		// An interrupt must not leave the service stopped.
		return d.runAlone(context.WithoutCancel(ctx), accepted.Spec, s, slices.Concat(copies.Heirs, copies.Outdated))
	})
}

// refuseKeeping returns the reason why a service must not stay on this device. Only the holder is sure to
// have the newest data.
func refuseKeeping(s api.Service, holds bool, held []string, k control.DataCopies) error {
	switch {
	case s.Spec == nil:
		return fmt.Errorf("the cluster has no service %s; see: edgeraft service status", s.Name)
	case holds && len(held) > 0:
		return fmt.Errorf("%s waits for your start of %s, so its data may be half restored; see: edgeraft service status %[1]s", s.Name, strings.Join(held, ", "))
	case holds:
		return nil
	case k.Holder != "":
		return fmt.Errorf("%s runs on %s, which has its newest data; type the command there, or first: sudo edgeraft service move %[1]s DEVICE", s.Name, k.Holder)
	case !k.Own && len(k.Current) > 0:
		return fmt.Errorf("%s runs on no device, and its newest data is on %s; type the command where it runs after: sudo edgeraft service start %[1]s", s.Name, strings.Join(k.Current, ", "))
	}
	return fmt.Errorf("%s runs on no device; type the command where it runs after: sudo edgeraft service start %[1]s", s.Name)
}

// stopLast stops a service for the cluster. It fails if another device has run the service after this one.
func (d *Device) stopLast(ctx context.Context, s api.Service, device string) error {
	if s.Pinned {
		quiet := control.Cluster{Agent: d.Agent, Say: func(string, ...any) {}}
		if err := quiet.Unpin(ctx, s); err != nil {
			return err
		}
	}
	err := d.Update(ctx, s.Name, func(spec *service.Spec) {
		spec.Stopped = true
		spec.PinnedTo = ""
	})
	if err != nil {
		return err
	}
	// The status may lag, so only the lock tells that the service has ended.
	for tag := ""; ; {
		set, err := d.Agent.Data(ctx, s.Name, tag)
		switch {
		case err != nil:
			return err
		case set.Holder == device:
			tag = set.Tag
		case set.ID != "" && !slices.Contains(set.Current, device):
			return errors.New("another device has taken over meanwhile")
		case set.Holder == "":
			return nil
		default: // a standby may get the lock before it learns of the stop, and then gives it back unused
			tag = set.Tag
			if now, err := d.Find(ctx, s.Name); err == nil && now.Device == set.Holder && now.State == api.ServiceRunning {
				return fmt.Errorf("%s has taken over meanwhile", now.DeviceName)
			}
		}
	}
}

// runAlone starts a stopped service without edgeraft. others has the names of the devices that still have it.
func (d *Device) runAlone(ctx context.Context, spec service.Spec, s api.Service, others []string) error {
	if err := d.uninstallForStart(ctx, spec); err != nil {
		return fmt.Errorf("%w; %s is stopped on all devices. Type `sudo edgeraft service remove %[2]s`, and start it by hand", err, spec.Name)
	}
	started := d.startPlain(ctx, spec)
	deleting, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	if err := d.Agent.DeleteService(deleting, spec.Name); err != nil {
		d.Say("The cluster still lists %s as stopped (%v). Do not type `edgeraft service start`: it would run twice.", spec.Name, err)
	}
	if started == nil {
		d.Say("%s was restarted, and runs here without edgeraft. It does not fail over any more.", spec.Name)
	}
	if s.Spec.Address != "" {
		d.Say("The virtual IP %s is gone. Point its clients at this device's own address.", service.IP(*s.Spec))
	}
	d.sayHistoryStays(spec)
	if len(others) > 0 {
		d.Say("It cannot start on %s, also not after a reboot. To clean up, type there: sudo edgeraft service remove %s", strings.Join(others, ", "), spec.Name)
	}
	return started
}

// startPlain starts the units and the Compose project, and enables the units as the supervisor was.
func (d *Device) startPlain(ctx context.Context, spec service.Spec) error {
	for _, name := range spec.Units {
		if err := d.Systemd.Start(ctx, name); err != nil {
			return fmt.Errorf("failover has ended, but %w; %s", err, startHint(spec))
		}
	}
	if spec.Compose != "" {
		if err := compose.Resume(ctx, spec); err != nil {
			return fmt.Errorf("failover has ended, but the containers did not start: %w; %s", err, startHint(spec))
		}
		d.Say("After a reboot, Docker starts the containers that have a `restart:` policy.")
	}
	for _, name := range spec.Units {
		if len(d.enabledBy(ctx, name)) > 0 {
			continue
		}
		if err := d.Systemd.Enable(ctx, name); err == nil && len(d.enabledBy(ctx, name)) > 0 {
			d.Say("%s is enabled now, so that it starts at boot.", name)
		} else {
			d.Say("%s could not be enabled. To start it at boot, type: sudo systemctl add-wants multi-user.target %[1]s", name)
		}
	}
	return nil
}

func (d *Device) enabledBy(ctx context.Context, unit string) []string {
	u, _ := d.Systemd.Describe(ctx, unit) // a unit that cannot be loaded does not start
	return u.EnabledBy
}
