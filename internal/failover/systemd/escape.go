package systemd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

const (
	// maxPAMDepth limits the files that include each other.
	maxPAMDepth = 4
	// maxProcesses limits the processes of a unit whose control group is read.
	maxProcesses = 1000
)

// logins has the commands that open a session, with the name of their file in /etc/pam.d.
var logins = []struct {
	command func() *regexp.Regexp
	pam     string
}{
	{lazy.Regexp(`(^|[\s"';&|(]|/bin/)su\s`), "su"},
	{lazy.Regexp(`(^|[/\s"';&|(])runuser\s+(\S+\s+)?(-|-l|--login)\s`), "runuser-l"},
	{lazy.Regexp(`(^|[/\s"';&|(])sudo\s+(-\S+\s+\S+\s+)?(-iu?|--login)\s`), "sudo-i"},
}

// fenceable has the facts that tell whether the kill of a unit's control group ends all of its processes.
type fenceable struct {
	pam   string // PAMName=
	start []execCommand
	// oneshot is its type, and afterDocker is true if it waits for dockerd.
	oneshot, afterDocker bool
	group                string       // its control group; "" unless it runs
	part                 profile.Part // with its processes
}

func readFenceable(p *properties, name string) fenceable {
	f := fenceable{
		pam:   property[string](p, "Service", "PAMName"),
		start: property[[]execCommand](p, "Service", "ExecStart"),
		group: property[string](p, "Service", "ControlGroup"),
		part:  profile.Part{Kind: profile.Unit, Name: name},
	}
	f.oneshot = property[string](p, "Service", "Type") == "oneshot"
	f.afterDocker = f.oneshot && (pulls(p, "docker.service") || slices.Contains(property[[]string](p, "Unit", "After"), "docker.service"))
	if main := int(property[uint32](p, "Service", "MainPID")); main != 0 && f.group != "" {
		f.part.Processes = family(main)
	}
	return f
}

// family returns a process and its descendants.
func family(main int) (all []profile.Process) {
	_, notUnified := os.Stat("/sys/fs/cgroup/cgroup.controllers")
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	pids := append([]int{main}, proctree.CheckedDescendants(main)...)
	for _, pid := range pids[:min(len(pids), maxProcesses)] {
		process, err := proc.Proc(pid)
		if err != nil {
			continue // it has ended
		}
		groups, _ := process.Cgroups()
		name, _ := process.Comm()
		// A zombie has no command line, and cgroup v1 shows it in the top group. So that is read last.
		if args, _ := process.CmdLine(); len(args) > 0 {
			all = append(all, profile.Process{PID: pid, Command: name, Group: systemdGroup(groups, notUnified == nil)})
		}
	}
	return all
}

// systemdGroup returns the control group in the hierarchy that systemd keeps (cgroups(7)). In a container
// with cgroup v2, the list may also have the v1 hierarchy of the host.
func systemdGroup(groups []procfs.Cgroup, unified bool) string {
	for _, group := range groups {
		if (unified && group.HierarchyID == 0) || (!unified && slices.Contains(group.Controllers, "name=systemd")) {
			return group.Path
		}
	}
	return ""
}

// escape returns an error if processes of the unit leave its control group. root is "/" except in tests.
func (f fenceable) escape(root string) error {
	const outside = "whose processes edgeraft cannot end, so the service could run twice"
	name := f.part.Name
	if f.pam != "" && opensSession(root, f.pam, maxPAMDepth) {
		return fmt.Errorf("%s opens a login session (PAMName=%s), %s; remove that line", name, f.pam, outside)
	}
	for _, c := range f.start {
		lines := c.lines()
		// No client of Docker stays behind that would give such a unit away.
		if f.oneshot && (f.afterDocker || slices.ContainsFunc(lines, mentionsDocker().MatchString)) {
			return fmt.Errorf("%s uses Docker, and its containers would run on after it; disable it, and use --compose. If it starts none, add: --accept %[1]s", name)
		}
		for _, login := range logins {
			if slices.ContainsFunc(lines, login.command().MatchString) && opensSession(root, login.pam, maxPAMDepth) {
				program, _, _ := strings.Cut(login.pam, "-")
				return fmt.Errorf("%s opens a login session with %s, %s; use User= or `setpriv --reuid` in its place. "+
					"If that command leaves no process behind, add: --accept %[1]s", name, program, outside)
			}
		}
	}
	if escaped := f.part.Outside(f.group); len(escaped) > 0 {
		return fmt.Errorf("%s, so the service could run twice", escaped[0].Text)
	}
	return nil
}

// opensSession reports whether a service of PAM runs pam_systemd, which moves its caller to user.slice.
func opensSession(root, pam string, depth int) bool {
	installed := false
	for _, dir := range []string{"lib*/security", "lib/*/security", "usr/lib*/security", "usr/lib/*/security"} {
		found, _ := filepath.Glob(filepath.Join(root, dir, "pam_systemd.so"))
		installed = installed || len(found) > 0
	}
	return installed && namesModule(root, pam, depth)
}

func namesModule(root, pam string, depth int) bool {
	var text []byte
	for _, file := range []string{"etc/pam.d/" + pam, "usr/lib/pam.d/" + pam, "etc/pam.d/other"} {
		if text == nil {
			text, _ = os.ReadFile(filepath.Join(root, file))
		}
	}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		includes := slices.Contains(words, "@include") || (strings.Contains(line, "session") && (slices.Contains(words, "include") || slices.Contains(words, "substack")))
		if strings.Contains(line, "pam_systemd.so") || (includes && depth > 0 && namesModule(root, words[len(words)-1], depth-1)) {
			return true
		}
	}
	return false
}
