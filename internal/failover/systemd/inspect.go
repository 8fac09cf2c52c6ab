package systemd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// execCommand is one command of a property such as ExecStart.
type execCommand struct {
	Path                   string
	Args                   []string
	IgnoreFailure          bool
	Started, StartedUptime uint64
	Exited, ExitedUptime   uint64
	PID                    uint32
	Code, Status           int32
}

// Description has the settings of a unit that matter to a supervisor.
type Description struct {
	failover.Survey
	Name    string // without an alias
	Oneshot bool
	// Leaders has the services that start the unit as their part.
	Leaders []string
	// EnabledBy has the enabled ones among the unit and its Leaders. Without any, a boot does not start it.
	EnabledBy []string
	// OwnSlice is the slice that the unit's files choose, and that a gate would replace, or "".
	OwnSlice string
	// Parts has the services for which a unit without a process stands, as postgresql.service does for
	// its clusters.
	Parts []string
	// Helpers has the services that the unit starts and takes down with it. A gate does not hold them back.
	Helpers []string

	remains  bool
	triggers []string // that would start it on a standby
	commands []execCommand
	fenceable
	freezable
}

// serialDevice matches the device files of USB sticks and of the ports of a board.
var serialDevice = lazy.Regexp(`/dev/(serial/by-[a-z]+/[\w.:+-]+|tty(USB|ACM|AMA)\d+|hidraw\d+|video\d+)`)

// Describe asks systemd for a unit.
func (m *Manager) Describe(ctx context.Context, name string) (Description, error) {
	s, err := m.usableState(ctx, name)
	if err != nil {
		return Description{}, err
	}
	p := m.properties(ctx, s.Path)
	d := Description{
		Name:      s.Name,
		Oneshot:   property[string](p, "Service", "Type") == "oneshot",
		Leaders:   leaders(p),
		OwnSlice:  ownSlice(s.Name, property[string](p, "Service", "Slice")),
		remains:   property[bool](p, "Service", "RemainAfterExit"),
		triggers:  m.triggers(ctx, p),
		commands:  startCommands(p),
		fenceable: readFenceable(p, s.Name),
		freezable: readFreezable(p, s.Name),
	}
	d.EnabledBy = m.enabled(ctx, append([]string{s.Name}, d.Leaders...))
	d.Helpers = m.helpers(ctx, p)
	if d.Oneshot {
		d.Parts = slices.DeleteFunc(m.related(ctx, s.Name, "ConsistsOf"), func(part string) bool { return !strings.HasSuffix(part, ".service") })
		slices.Sort(d.Parts)
	}
	d.Survey = failover.Survey{Active: !s.down(), Traces: m.traces(ctx, p, s, d.commands), Devices: devices(p, d.commands)}
	if p.err != nil {
		return Description{}, fmt.Errorf("ask systemd for %s: %w", name, p.err)
	}
	return d, nil
}

// ownSlice returns "" for the default slice of a unit (systemd.resource-control(5)), and for that of a gate.
func ownSlice(unit, slice string) string {
	template, _, instance := strings.Cut(unit, "@")
	ofTemplate := instance && slice == "system-"+strings.NewReplacer(`\`, `\x5c`, "-", `\x2d`).Replace(template)+".slice"
	if slice == "system.slice" || ofTemplate || strings.HasPrefix(slice, "edgeraft-") {
		return ""
	}
	return slice
}

// usableState is state for a unit that systemd must have loaded.
func (m *Manager) usableState(ctx context.Context, name string) (state, error) {
	s, err := m.state(ctx, name)
	if err != nil {
		return s, err
	}
	switch s.Load {
	case "loaded":
		return s, nil
	case "not-found":
		if file := userUnit(s.Name); file != "" {
			return s, fmt.Errorf("%s is a user unit, which edgeraft cannot fence. Type as its user `systemctl --user disable --now %s`, "+
				"copy the file to /etc/systemd/system, add User=NAME below [Service], and type `sudo systemctl daemon-reload`", file, s.Name)
		}
		return s, fmt.Errorf("there is no service %s on this device; see: systemctl list-unit-files --type=service", strings.TrimSuffix(s.Name, ".service"))
	}
	return s, fmt.Errorf("%s cannot be loaded (%s); see: systemctl status %s", s.Name, s.Load, s.Name)
}

// devices returns the device files that a unit requires, or names in its commands or variables.
func devices(p *properties, commands []execCommand) []string {
	words := property[[]string](p, "Service", "Environment")
	for _, c := range commands {
		words = append(words, c.Args...)
	}
	for _, unit := range slices.Concat(property[[]string](p, "Unit", "Requires"), property[[]string](p, "Unit", "BindsTo")) {
		if name, ok := strings.CutSuffix(unit, ".device"); ok {
			path, _ := strconv.Unquote(`"/` + strings.ReplaceAll(name, "-", "/") + `"`) // undoes \x2d
			words = append(words, path)
		}
	}
	found := serialDevice().FindAllString(strings.Join(words, " "), -1)
	slices.Sort(found)
	return slices.Compact(found)
}

func startCommands(p *properties) (all []execCommand) {
	for _, setting := range []string{"ExecStartPre", "ExecStart", "ExecStartPost"} {
		all = append(all, property[[]execCommand](p, "Service", setting)...)
	}
	return all
}

func (m *Manager) helpers(ctx context.Context, p *properties) (all []string) {
	for _, name := range slices.Concat(property[[]string](p, "Unit", "ConsistsOf"), property[[]string](p, "Unit", "BoundBy")) {
		if !strings.HasSuffix(name, ".service") || !pulls(p, name) || gated(name) || slices.Contains(all, name) {
			continue
		}
		// One without a process only prepares its device.
		if s, err := m.usableState(ctx, name); err == nil && property[string](m.properties(ctx, s.Path), "Service", "Type") != "oneshot" {
			all = append(all, name)
		}
	}
	return all
}

// pulls reports whether the start of a unit starts another one.
func pulls(p *properties, other string) bool {
	return slices.Contains(slices.Concat(property[[]string](p, "Unit", "Requires"), property[[]string](p, "Unit", "Wants"), property[[]string](p, "Unit", "BindsTo")), other)
}

// StrayHelper describes the fault that a unit of a service has a helper outside of the service.
func StrayHelper(unit, helper string) string {
	return fmt.Sprintf("%s starts %s, which belongs to it and would also run on standbys. Add both with --unit, or if that is meant: --accept %[2]s", unit, helper)
}

// userUnit returns the file of a unit of a user's own systemd, or "".
func userUnit(name string) string {
	if prefix, _, instance := strings.Cut(name, "@"); instance {
		name = prefix + "@.service"
	}
	for _, dir := range []string{"/home/*/.config", "/home/*/.local/share", "/root/.config", "/etc", "/usr/local/lib", "/usr/lib"} {
		if found, _ := filepath.Glob(dir + "/systemd/user/" + name); len(found) > 0 {
			return found[0]
		}
	}
	return ""
}

// triggers returns the sockets and timers that start a unit by themselves. One that is disabled, and that
// the unit pulls in, comes only with the unit.
func (m *Manager) triggers(ctx context.Context, p *properties) (all []string) {
	for _, name := range property[[]string](p, "Unit", "TriggeredBy") {
		s, err := m.state(ctx, name)
		if err != nil {
			all = append(all, name) // it may be enabled
			continue
		}
		enabled := strings.HasPrefix(property[string](m.properties(ctx, s.Path), "Unit", "UnitFileState"), "enabled")
		if enabled || (!s.down() && !pulls(p, name)) {
			all = append(all, name)
		}
	}
	return all
}

// Refusal returns the reason why a supervisor cannot keep the unit on one device, or nil.
func (d Description) Refusal() error {
	for _, c := range d.commands {
		if err := checkContainers(c); err != nil {
			return fmt.Errorf("%s: %w", d.Name, err)
		}
	}
	switch {
	case d.Oneshot && !d.remains:
		return fmt.Errorf("%s runs and ends (Type=oneshot); for a cron job on one device type: edgeraft once --help", d.Name)
	case len(d.triggers) > 0:
		return fmt.Errorf("%s starts %s when needed, also on a standby; first type: sudo systemctl disable --now %[1]s", d.triggers[0], d.Name)
	}
	return nil
}

// Escape returns an error if a kill of the unit's slice would miss some of its processes.
func (d Description) Escape() error { return d.escape("/") }
