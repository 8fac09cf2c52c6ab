package systemd

import (
	"context"
	"slices"
	"strings"
)

// leaders returns the services that start a unit as their part, as postgresql.service does with its clusters.
func leaders(p *properties) []string {
	wantedBy := property[[]string](p, "Unit", "WantedBy")
	return slices.DeleteFunc(property[[]string](p, "Unit", "PartOf"), func(name string) bool {
		return !strings.HasSuffix(name, ".service") || !slices.Contains(wantedBy, name)
	})
}

// Stopped reports whether a unit exists, and is down or on its way there. It is false if systemd does not answer, and for a
// unit whose stop only waits for its turn in a shutdown.
func (m *Manager) Stopped(ctx context.Context, unit string) bool {
	s, err := m.state(ctx, unit)
	goesDown := s.down() || s.Active == "deactivating"
	return err == nil && s.Load != "not-found" && goesDown && s.JobType != "start"
}

// enabled returns those of the units that start at the next boot. The state "enabled-runtime" does not outlast it.
func (m *Manager) enabled(ctx context.Context, units []string) (all []string) {
	for _, name := range units {
		if s, err := m.state(ctx, name); err == nil && property[string](m.properties(ctx, s.Path), "Unit", "UnitFileState") == "enabled" {
			all = append(all, name)
		}
	}
	return all
}
