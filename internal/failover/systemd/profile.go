package systemd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// askEvery is the time for which the settings of a unit are kept while it has the same main process. systemd
// loads an inactive unit anew for each property.
const askEvery = time.Minute

// installed has what Inspect keeps between its calls.
type installed struct {
	unitOwner, programOwner dpkg.Owner

	asked      time.Time
	pid        uint32 // the main process at that time
	definition definition
	arch       string
	devices    []string
	faults     profile.Differences // what would run on after a fence
	freezable  freezable
}

// definition has the settings of a unit that decide what it needs of its device.
type definition struct {
	name     string
	files    []string // the unit's file or init script, and then its drop-ins
	commands []execCommand
	program  string // of ExecStart=; "" within a root folder or image

	user, group string // "" if systemd makes them
	workDir     string // "" unless it must exist beforehand
	baseDir     string // of relative paths
	environment []string
	envFiles    []optionalFile
	conditions  []condition
	configDirs  []string
}

type optionalFile struct {
	Path     string
	Optional bool
}

type condition struct {
	Type            string
	Trigger, Negate bool
	Parameter       string
	State           int32
}

// Inspect implements failover.Resource.
func (u *Unit) Inspect(ctx context.Context, files *conffile.Reader) (failover.Inspection, error) {
	s, err := u.Manager.usableState(ctx, u.Name)
	if err != nil {
		return failover.Inspection{}, err
	}
	p := u.Manager.properties(ctx, s.Path)
	slice := property[string](p, "Service", "Slice")
	u.refresh(ctx, p, s)
	if p.err != nil {
		return failover.Inspection{}, fmt.Errorf("ask systemd for %s: %w", u.Name, p.err)
	}
	d := u.installed.definition
	pkg := u.installed.unitOwner.Of(ctx, d.files[0])
	part := profile.Part{Kind: profile.Unit, Name: u.Name, Arch: u.installed.arch, User: d.user, Lacks: d.lacks(ctx)}
	part.Settings = d.settings(files, pkg)
	if pkg.Name == "" && !isShell(d.program) {
		if pkg = u.installed.programOwner.Of(ctx, conffile.Resolve(d.program)); pkg.Name == "" {
			part.Settings = appendNew(part.Settings, files.Program(d.program))
		}
	}
	files.AddNamed(&part, conffile.Program{Words: d.words(), User: d.userID()})
	part.Program = profile.Program{Name: pkg.Name, Version: pkg.Version}
	found := failover.Inspection{Parts: []profile.Part{part}, Faults: u.installed.faults, Unfreezable: u.installed.freezable.Unfreezable()}
	if slice != u.Slice {
		return found, fmt.Errorf("%s is not in %s: edgeraft's drop-in is missing or overridden", u.Name, u.Slice)
	}
	if err := failover.Missing(u.installed.devices); err != nil {
		found.Unplugged = []error{err}
	}
	return found, nil
}

// refresh asks systemd for the settings of the unit, unless they are fresh. An error is left in p.
func (u *Unit) refresh(ctx context.Context, p *properties, s state) {
	i := &u.installed
	var pid uint32
	if !s.down() {
		pid = property[uint32](p, "Service", "MainPID")
	}
	if p.err != nil || (pid == i.pid && time.Since(i.asked) < askEvery) {
		return
	}
	i.definition = readDefinition(p, u.Name)
	i.arch = conffile.Architecture(i.definition.program)
	i.devices = devices(p, i.definition.commands)
	i.freezable = readFreezable(p, u.Name)
	i.faults = nil
	if err := readFenceable(p, u.Name).escape("/"); err != nil {
		i.faults = append(i.faults, profile.Difference{Subject: u.Name, Text: err.Error()})
	}
	for _, helper := range u.Manager.helpers(ctx, p) {
		i.faults = append(i.faults, profile.Difference{Subject: helper, Text: StrayHelper(u.Name, helper)})
	}
	i.pid = pid
	i.asked = time.Now()
	if p.err != nil {
		i.asked = time.Time{}
	}
}

func isShell(program string) bool {
	return program == "" || slices.Contains([]string{"sh", "bash", "dash", "env", "true"}, filepath.Base(program))
}

func readDefinition(p *properties, name string) definition {
	d := definition{
		name:        name,
		files:       []string{cmp.Or(property[string](p, "Unit", "SourcePath"), property[string](p, "Unit", "FragmentPath"))},
		commands:    startCommands(p),
		environment: property[[]string](p, "Service", "Environment"),
		envFiles:    property[[]optionalFile](p, "Service", "EnvironmentFiles"),
		conditions:  slices.Concat(property[[]condition](p, "Unit", "Conditions"), property[[]condition](p, "Unit", "Asserts")),
		configDirs:  property[[]string](p, "Service", "ConfigurationDirectory"),
	}
	d.files = append(d.files, property[[]string](p, "Unit", "DropInPaths")...)
	if !property[bool](p, "Service", "DynamicUser") {
		d.user = property[string](p, "Service", "User")
		d.group = property[string](p, "Service", "Group")
	}
	if property[string](p, "Service", "RootDirectory")+property[string](p, "Service", "RootImage") != "" {
		return definition{name: name, files: d.files, envFiles: d.envFiles}
	}
	if start := property[[]execCommand](p, "Service", "ExecStart"); len(start) > 0 && filepath.IsAbs(start[0].Path) {
		d.program = start[0].Path
	}
	dir := property[string](p, "Service", "WorkingDirectory")
	d.baseDir = strings.TrimLeft(dir, "-!")
	made := slices.ContainsFunc(property[[]string](p, "Service", "StateDirectory"), func(state string) bool {
		return fspath.Overlap(dir, "/var/lib/"+state)
	})
	if !made {
		d.workDir = dir // with its prefix if it may be missing
	}
	return d
}

// lacks returns what systemd would miss at the start of the unit.
func (d definition) lacks(ctx context.Context) (all []profile.Lack) {
	need := func(role, path string) {
		// The files below /run and the like may come from other units.
		if _, err := os.Stat(path); err != nil && filepath.IsAbs(path) && !conffile.OfDevice(path) {
			all = append(all, profile.Lack{Name: conffile.Resolve(path), Role: role})
		}
	}
	if _, err := user.Lookup(d.user); err != nil && unknownAccount(ctx, "passwd", d.user) {
		all = append(all, profile.Lack{Name: d.user, Role: "the user"})
	}
	if _, err := user.LookupGroup(d.group); err != nil && unknownAccount(ctx, "group", d.group) {
		all = append(all, profile.Lack{Name: d.group, Role: "the group"})
	}
	for _, file := range d.envFiles {
		if !file.Optional && !strings.ContainsAny(file.Path, "*?[") {
			need("the environment file", file.Path)
		}
	}
	need("the working directory", d.workDir)
	need("the program", d.program)
	if len(d.commands) > 0 && !d.commands[0].IgnoreFailure && d.commands[0].Path != d.program {
		need("the program", d.commands[0].Path) // a later one may come from this one
	}
	for _, c := range d.conditions {
		kind := strings.TrimPrefix(strings.TrimPrefix(c.Type, "Condition"), "Assert")
		if !c.Trigger && !c.Negate && slices.Contains([]string{"PathExists", "PathIsDirectory", "FileNotEmpty", "FileIsExecutable"}, kind) {
			need("the file", c.Parameter)
		}
	}
	return all
}

// unknownAccount asks the name services, such as LDAP, which a static program cannot use itself.
func unknownAccount(ctx context.Context, database, name string) bool {
	if strings.Trim(name, "0123456789") == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	_, err := command.Output(ctx, "getent", database, name)
	return command.ExitCode(err) == 2 // "not found" in getent(1)
}
