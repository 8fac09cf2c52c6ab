package install

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compat/unit"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Installed is a service of this device.
type Installed struct {
	Name   string
	Status string // as in systemctl status
	Flags  []string
}

// List returns the services of this device, also those with the drop-in of an earlier release. It needs
// neither root's rights nor the agent.
func List(ctx context.Context) ([]Installed, error) {
	names := append(failover.AcceptedNames(), unit.Locked()...)
	slices.Sort(names)
	var all []Installed
	for _, name := range slices.Compact(names) {
		s := Installed{Name: name, Flags: unit.Flags(name)}
		runBy := unitName(name)
		if !unit.Wrapped(name) {
			runBy = service.SupervisorUnit(name)
		}
		if accepted, err := failover.LoadAccepted(name); err == nil {
			s.Flags = service.Flags(accepted.Spec)
		}
		shown, err := systemd.Show(ctx, runBy, "ActiveState", "StatusText")
		if err != nil {
			return nil, err
		}
		if s.Status = shown["ActiveState"]; s.Status == "active" { // otherwise the text is from an earlier run
			s.Status = shown["StatusText"]
		}
		all = append(all, s)
	}
	return all, nil
}
