package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// JobGates has the drop-ins that keep the jobs of a service on its holder, by their paths.
//
// systemd counts a unit that its gate has skipped as started, and package scripts rely on that. So a job that requires the
// unit needs the same gate. The drop-ins lie in /etc, because a timer may fire at boot before the supervisor runs.
type JobGates map[string]string

// JobGates returns the drop-ins for these dependents.
func (f Files) JobGates(all []Dependent) JobGates {
	gates := JobGates{}
	for _, d := range all {
		inherits := slices.ContainsFunc(all, func(t Dependent) bool { return t.Name == templateOf(d.Name) && t.Guarded() })
		if inherits && d.Name != templateOf(d.Name) {
			continue
		}
		if d.Guarded() {
			gates[failover.JobDropIn(d.Name, f.Spec.Name)] = f.jobGate(d)
		}
	}
	return gates
}

// jobGate begins with a condition that needs no process, because each process applies StandardOutput=truncate:.
func (f Files) jobGate(d Dependent) string {
	var after, active string
	for _, unit := range d.awaits { // the gate opens before the units have started
		after += "After=" + unit + "\n"
		active += "ExecCondition=+/bin/systemctl --quiet is-active " + quoted(unit) + "\n"
	}
	return fmt.Sprintf(`# Runs this job only where %s runs. To undo it: sudo edgeraft service add %[1]s --accept %s
[Unit]
ConditionPathExists=%s
%s
[Service]
ExecCondition=+%s
%s`, f.Spec.Name, d.Name, fence.GateOf(f.Spec.Name).OpenFile(), after, f.command(CommandGate), active)
}

// Install writes the drop-ins, and removes all others of the service. After a change, systemd needs a reload.
func (gates JobGates) Install(root failover.Root, name string) (changed bool, err error) {
	stale, _ := filepath.Glob(root.Path(failover.JobDropIn("*", name))) // the pattern is valid
	var errs []error
	done := func(err error) {
		errs = append(errs, err)
		changed = changed || err == nil
	}
	for path, text := range gates {
		path = root.Path(path)
		stale = slices.DeleteFunc(stale, func(other string) bool { return other == path })
		if present, _ := os.ReadFile(path); string(present) != text {
			done(WriteFile(path, []byte(text), 0o644))
		}
	}
	for _, path := range stale {
		done(smallfile.Remove(path))
		_ = os.Remove(filepath.Dir(path)) // fails if the folder has other drop-ins
	}
	return changed, errors.Join(errs...)
}

// DependentWatch follows the dependents of a service, and gates the jobs among them. It belongs to one goroutine.
type DependentWatch struct {
	// Found is the result of the last search that has succeeded, and Jobs is nil before the first one.
	Found []Dependent
	Jobs  []string
	// Started has the units whose lost starts the last Update has made up.
	Started []string

	dirs     []string
	stamp    string
	asked    time.Time
	unloaded bool   // systemd has not read the last change
	ungated  error  // of the last change
	madeUp   uint64 // see makeUpStarts
}

// Update also makes up for lost starts on the holder. It returns the reason why a job may lack its gate.
func (w *DependentWatch) Update(ctx context.Context, m *Manager, spec service.Spec, holds bool) error {
	w.Started = nil
	err := w.search(ctx, m, spec, holds)
	for i, d := range w.Found {
		w.Found[i].heldHere = otherHeld("", d.Name, spec.Name)
	}
	if w.Jobs == nil || changes.Held() {
		return err
	}
	if holds && fence.GateOf(spec.Name).Passable() {
		s := dependentSearch{manager: m, spec: spec}
		w.madeUp = s.makeUpStarts(ctx, w.Found, w.madeUp)
		w.Started = s.started
	}
	return err
}

// otherHeld returns another service that gates a job and whose gate is open, or "".
func otherHeld(root failover.Root, job, name string) string {
	open, _ := filepath.Glob(root.Path(fence.GateOf("*").OpenFile())) // the pattern is valid
	for _, path := range open {
		other := filepath.Base(filepath.Dir(path))
		if _, err := os.Stat(root.Path(failover.JobDropIn(job, other))); err == nil && other != name {
			return other
		}
	}
	return ""
}

// search asks systemd again if something may have changed.
func (w *DependentWatch) search(ctx context.Context, m *Manager, spec service.Spec, holds bool) error {
	if w.dirs == nil {
		w.dirs, _ = m.unitDirs(ctx) // the search fails, too
	}
	stamp := fmt.Sprint(stampOf(w.dirs), spec.Meant, holds)
	if stamp == w.stamp && time.Since(w.asked) < askEvery {
		return w.ungated
	}
	if w.Jobs != nil && changes.Held() { // the result would not last
		return w.ungated
	}
	found, err := m.Dependents(ctx, spec)
	if err != nil {
		return w.ungated // the inspection of the units reports a systemd that does not answer
	}
	w.Found = found
	w.Jobs = EnabledJobs(found)
	if changes.Held() { // `service add` may be writing the same files
		return w.ungated
	}
	w.stamp = stamp
	w.asked = time.Now()
	w.ungated = w.gate(ctx, m, spec)
	return w.ungated
}

func (w *DependentWatch) gate(ctx context.Context, m *Manager, spec service.Spec) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	changed, err := Files{Spec: spec, Program: program}.JobGates(w.Found).Install("", spec.Name)
	if changed || w.unloaded {
		failed := m.Reload(ctx)
		w.unloaded = failed != nil
		err = errors.Join(err, failed)
	}
	return err
}
