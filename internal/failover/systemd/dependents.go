package systemd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// maxDependents limits the search for the units that stop together with one unit.
const maxDependents = 256

// These are variables for tests.
var (
	marksDir     = failover.RuntimeDir + ".interrupted"
	changes      = failover.Changes
	waitingUnits = memory.AllHeld
)

// mark is a file that names the invocation of a unit that stops because of what edgeraft does to another one. systemd
// does not tell why it has stopped a unit, and the two may have different supervisors. Errors are ignored: without
// its mark, a unit counts as stopped by a person, and moves to a standby.
type mark string

func markOf(unit string) mark { return mark(filepath.Join(marksDir, unit)) }

func (m mark) set(text string) {
	_ = os.MkdirAll(filepath.Dir(string(m)), 0o755)
	_ = smallfile.Replace(string(m), []byte(text))
}

func (m mark) clear() { _ = os.Remove(string(m)) }

func (m mark) read() (text string, isSet bool) {
	content, err := os.ReadFile(string(m))
	return strings.TrimSpace(string(content)), err == nil
}

func (m mark) names(invocation string) bool {
	marked, isSet := m.read()
	return isSet && sameInvocation(marked, invocation)
}

// sameInvocation allows for systemd, which forgets that of a unit that is down.
func sameInvocation(marked, present string) bool { return present == "" || present == marked }

// The dependencies along which systemd passes on a start, a stop, and a crash (systemd.unit(5)).
var (
	startsWith  = []string{"Requires", "Wants", "BindsTo"}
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
	for _, name := range u.Manager.reach(ctx, u.Name, startsWith...)[1:] {
		if slices.Contains(waiting, name) {
			return fmt.Errorf("%s would also start %s, which was stopped by hand on this device", u.Name, name)
		}
	}
	return nil
}

// markUnits marks those that are in a certain state. The caller calls settle as soon as systemd has its job, which takes
// the mark from each unit that goes on.
func (m *Manager) markUnits(ctx context.Context, units []string, concerned func(state) bool) (settle func()) {
	var marked []string
	for _, name := range units {
		if s, err := m.state(ctx, name); err == nil && concerned(s) {
			markOf(name).set(m.properties(ctx, s.Path).invocation())
			marked = append(marked, name)
		}
	}
	return func() {
		for _, name := range marked {
			if s, err := m.state(context.WithoutCancel(ctx), name); err == nil && s.goesOn() {
				markOf(name).clear()
			}
		}
	}
}

// goesOn reports whether a unit runs or is about to, and nobody has asked for its stop.
func (s state) goesOn() bool {
	rests := s.down() && s.Job == 0
	return !rests && s.JobType != "stop"
}

// followers returns the units in these dependencies of the unit, and all that stop with them.
func (u *Unit) followers(ctx context.Context, dependencies []string) []string {
	found := []string{u.Name}
	for i := 0; i < min(len(found), maxDependents); i++ {
		for _, unit := range u.Manager.related(ctx, found[i], dependencies...) {
			if !slices.Contains(found, unit) {
				found = append(found, unit)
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
		mark(filepath.Join(u.bystandersDir(), name)).set("")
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

// interruption explains a unit that stops or is down, for the fields of an observation with these names.
func (u *Unit) interruption(ctx context.Context, invocation string) (interrupted, blocked bool) {
	interrupted = markOf(u.Name).names(invocation)
	bound := u.Manager.related(ctx, u.Name, "BindsTo")
	for _, name := range append(u.Manager.related(ctx, u.Name, "Requires"), bound...) {
		if !strings.HasSuffix(name, ".service") {
			continue
		}
		needed, _ := u.Manager.state(ctx, name)                    // after an error, the mark alone decides
		ends := needed.Active == "deactivating" && needed.Job == 0 // by itself, because a stop has a job
		crashed := ends || needed.crashed()
		if fellWith := crashed && slices.Contains(bound, name); fellWith && !interrupted {
			interrupted = true
			markOf(u.Name).set(invocation) // the reason outlasts the restart of that unit
		}
		if crashed || needed.Job != 0 {
			blocked = true
		}
	}
	// `service add` stops a unit before that has its gate, and a start of this one would bring it back.
	return interrupted, interrupted && (blocked || changes.Held())
}
