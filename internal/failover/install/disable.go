package install

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// isOnlyDevice is false unless the cluster shows that no other device has the service.
func (d *Device) isOnlyDevice(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, copiesTimeout)
	defer cancel()
	status, err := d.Agent.Status(ctx)
	return err == nil && onlyDevice(status, name)
}

// onlyDevice is false for a service without a definition, which --keep-running has left running somewhere.
func onlyDevice(status api.Status, name string) bool {
	s, _ := service.Find(status.Services, name)
	unheard := slices.ContainsFunc(status.Members, func(m api.Member) bool { return m.State != api.MemberAlive })
	standby := slices.ContainsFunc(s.Standbys, func(b api.Standby) bool { return b.Device != status.Node.ID })
	return s.Spec != nil && s.Device == status.Node.ID && !unheard && !standby
}

// disable keeps this device from starting the units of a service by itself, once they have no gates. That includes
// the jobs that require them. The caller reloads systemd.
func (d *Device) disable(ctx context.Context, spec service.Spec) error {
	if len(spec.Units) == 0 {
		return nil
	}
	dependents, err := d.Systemd.Dependents(ctx, spec)
	if err != nil {
		return fmt.Errorf("find the units that would start %s: %w", spec.Name, err)
	}
	var starters []string
	for _, unit := range spec.Units {
		starters = append(starters, d.enabledBy(ctx, unit)...)
	}
	for _, dependent := range dependents {
		starters = append(starters, dependent.Starters()...)
		if note := dependent.RemovalNote(); note != "" {
			d.Say("%s", note)
		}
	}
	slices.Sort(starters)
	starters = slices.Compact(starters)
	for _, unit := range starters {
		if err := d.Systemd.Disable(ctx, unit); err != nil {
			return fmt.Errorf("disable %s, which would start a second copy: %w", unit, err)
		}
		if strings.HasSuffix(unit, ".service") {
			continue
		}
		if err := d.Systemd.Stop(ctx, unit); err != nil { // a timer would go on until the next boot
			return err
		}
	}
	if len(starters) > 0 {
		d.Say("%s must not start beside a copy on another device, so it is disabled here. To undo that: sudo systemctl enable %s", spec.Name, format.Words(starters))
	}
	return nil
}
