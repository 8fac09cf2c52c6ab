package systemd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	// maxDependents limits the search for the units that stop together with one unit.
	maxDependents = 256
	// markLife is the time after which a unit that still runs was not stopped after all.
	markLife = 5 * time.Second
)

// These are variables for tests.
var (
	marksDir     = service.RuntimeDir + ".interrupted"
	changes      = service.Changes
	waitingUnits = service.Root("").WaitingUnits
)

// mark is a file that says that a unit stops because of what edgeraft does to another one. systemd does not
// tell why it has stopped a unit, and the two may have different supervisors. Errors are ignored: without
// its mark, a unit counts as stopped by a person, and moves to a standby.
type mark string

func markOf(unit string) mark { return mark(filepath.Join(marksDir, unit)) }

func (m mark) set() {
	_ = os.MkdirAll(marksDir, 0o755)
	_ = os.WriteFile(string(m), []byte("\n"), 0o644)
}

func (m mark) clear() { _ = os.Remove(string(m)) }

// setAt returns the zero time for a mark that is not set.
func (m mark) setAt() time.Time {
	info, err := os.Stat(string(m))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (m mark) isSet() bool { return !m.setAt().IsZero() }

func (m mark) expire() {
	if at := m.setAt(); !at.IsZero() && time.Since(at).Abs() > markLife {
		m.clear()
	}
}

// The dependencies along which systemd passes on a stop, and a crash (systemd.unit(5)).
var (
	stopsWith   = []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf"}
	crashesWith = []string{"BoundBy"}
)

// related returns the units in these dependencies of a unit, and none after an error.
func (m *Manager) related(ctx context.Context, unit string, dependencies ...string) (units []string) {
	s, err := m.state(ctx, unit)
	if err != nil {
		return nil
	}
	p := m.properties(ctx, s.Path)
	for _, dependency := range dependencies {
		units = append(units, property[[]string](p, "Unit", dependency)...)
	}
	return slices.DeleteFunc(units, isListener)
}

// reach returns a unit, and the services and targets to which these dependencies lead from it. It leaves out those of
// the early boot, which all services have.
func (m *Manager) reach(ctx context.Context, unit string, dependencies ...string) []string {
	found := []string{unit}
	for i := 0; i < min(len(found), maxDependents); i++ {
		for _, name := range m.related(ctx, found[i], dependencies...) {
			kind := filepath.Ext(name)
			if (kind == ".service" || kind == ".target") && name != "sysinit.target" && !slices.Contains(found, name) {
				found = append(found, name)
			}
		}
	}
	return found
}

// checkPulls refuses a start that would pull in a unit of which a person may be restoring the data.
func (u *Unit) checkPulls(ctx context.Context) error {
	waiting := waitingUnits()
	if len(waiting) == 0 {
		return nil
	}
	for _, name := range u.Manager.reach(ctx, u.Name, "Requires", "Wants", "BindsTo")[1:] {
		if slices.Contains(waiting, name) {
			return fmt.Errorf("%s would also start %s, which was stopped by hand on this device", u.Name, name)
		}
	}
	return nil
}

// markDependents marks the units in these dependencies of the unit, and all that stop with them. It
// returns them.
func (u *Unit) markDependents(ctx context.Context, dependencies []string) []string {
	found := []string{u.Name}
	for i := 0; i < min(len(found), maxDependents); i++ {
		for _, unit := range u.Manager.related(ctx, found[i], dependencies...) {
			if !slices.Contains(found, unit) {
				found = append(found, unit)
				markOf(unit).set()
			}
		}
		dependencies = stopsWith
	}
	return found[1:]
}

func gated(unit string) bool {
	_, err := os.Stat(service.GateDropIn(unit))
	return err == nil
}

// bystanders returns the services among these units that run, and that no supervisor would start again.
func (m *Manager) bystanders(ctx context.Context, units []string) (running []string) {
	for _, name := range units {
		if !strings.HasSuffix(name, ".service") || gated(name) || slices.Contains(running, name) {
			continue
		}
		if s, err := m.state(ctx, name); err == nil && !s.down() {
			running = append(running, name)
		}
	}
	return running
}

// bystandersDir has a file for each bystander that has stopped with the unit. `service add` and the
// supervisor share it.
func (u *Unit) bystandersDir() string { return filepath.Join(marksDir, u.Name+".stopped") }

func (u *Unit) noteBystanders(ctx context.Context, dependents []string) {
	for _, name := range u.Manager.bystanders(ctx, dependents) {
		_ = os.MkdirAll(u.bystandersDir(), 0o755)
		mark(filepath.Join(u.bystandersDir(), name)).set()
	}
}

// resumeBystanders starts them again, as `systemctl restart` of the unit would have. Their failure is not
// that of the service.
func (u *Unit) resumeBystanders(ctx context.Context) {
	stopped, _ := os.ReadDir(u.bystandersDir())
	for _, entry := range stopped {
		if !gated(entry.Name()) {
			markOf(entry.Name()).clear()
			u.Manager.call(ctx, "StartUnit", entry.Name(), "fail")
		}
	}
	_ = os.RemoveAll(u.bystandersDir())
}

// interruption explains a unit that is down, for the fields of an observation with these names.
func (u *Unit) interruption(ctx context.Context, s state) (interrupted, blocked bool) {
	interrupted = markOf(u.Name).isSet()
	bound := u.Manager.related(ctx, s.Name, "BindsTo")
	for _, name := range append(u.Manager.related(ctx, s.Name, "Requires"), bound...) {
		if !strings.HasSuffix(name, ".service") {
			continue
		}
		needed, _ := u.Manager.state(ctx, name) // after an error, the mark alone decides
		if !interrupted && needed.crashed() && slices.Contains(bound, name) {
			interrupted = true
			markOf(u.Name).set() // the reason outlasts the restart of that unit
		}
		blocked = blocked || needed.crashed() || needed.Job != 0
	}
	// `service add` stops a unit before that has its gate, and a start of this one would bring it back.
	return interrupted, interrupted && (blocked || changes.Held())
}
