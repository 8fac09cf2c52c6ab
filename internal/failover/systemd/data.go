package systemd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
)

// traces returns what systemd knows about the data of a unit.
func (m *Manager) traces(ctx context.Context, p *properties, s state, commands []execCommand) []failover.Trace {
	t := failover.Trace{
		Part:    s.Name,
		Unit:    s.Name,
		File:    property[string](p, "Unit", "FragmentPath"),
		User:    property[string](p, "Service", "User"),
		WorkDir: strings.TrimLeft(property[string](p, "Service", "WorkingDirectory"), "-!"),
		Words:   property[[]string](p, "Service", "Environment"),
	}
	t.Groups = append(property[[]string](p, "Service", "SupplementaryGroups"), property[string](p, "Service", "Group"))
	for _, dir := range property[[]string](p, "Service", "StateDirectory") {
		t.State = append(t.State, "/var/lib/"+dir)
	}
	for _, dir := range property[[]string](p, "Service", "ReadWritePaths") { // also ReadWriteDirectories=
		t.Writable = append(t.Writable, strings.TrimLeft(dir, "-+"))
	}
	for _, file := range property[[]optionalFile](p, "Service", "EnvironmentFiles") {
		t.Words = append(t.Words, file.Path)
	}
	for _, c := range commands {
		t.Words = append(t.Words, c.Args...)
	}
	if start := property[[]execCommand](p, "Service", "ExecStart"); len(start) > 0 {
		t.Program = start[0].Path
		if start[0].Started > 0 {
			t.Started = time.UnixMicro(int64(start[0].Started))
		}
	}
	var processes []process
	_ = m.call(ctx, "GetUnitProcesses", s.Name).Store(&processes) // it fails for a unit that is not in memory
	for _, process := range processes {
		t.Processes = append(t.Processes, int(process.PID))
	}
	return []failover.Trace{t}
}

// Traces returns the traces of Describe, without its search through all processes and related units.
func (u *Unit) Traces(ctx context.Context) ([]failover.Trace, error) {
	s, err := u.Manager.usableState(ctx, u.Name)
	if err != nil {
		return nil, err
	}
	p := u.Manager.properties(ctx, s.Path)
	traces := u.Manager.traces(ctx, p, s, startCommands(p))
	if p.err != nil {
		return nil, fmt.Errorf("ask systemd for %s: %w", u.Name, p.err)
	}
	return traces, nil
}

// Started returns when the unit began its present start, before any ExecStartPre=. It is zero for a unit without a
// process, and after an error.
func (u *Unit) Started(ctx context.Context) time.Time {
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return time.Time{}
	}
	began := property[uint64](u.Manager.properties(ctx, s.Path), "Unit", "InactiveExitTimestamp")
	if runs, _ := u.Manager.hasProcess(ctx, u.Name); began == 0 || (!runs && s.Active != "activating") {
		return time.Time{}
	}
	return time.UnixMicro(int64(began))
}
