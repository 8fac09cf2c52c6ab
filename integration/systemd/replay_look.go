package systemd

import (
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

// program is what the kernel and its own log say about a part. It owes nothing to edgeraft.
type program struct {
	version string // of its process, or "" without one
	frozen  bool
	log     string
}

func (g program) starts() int { return strings.Count(g.log, "started") }

// state takes the program as it was before the step.
func (g program) state(before program) string {
	sinceReady := g.log[strings.LastIndex(g.log, "ready")+1:]
	loops := strings.Count(sinceReady, "failed") > 1 && g.starts() > before.starts()
	switch {
	case g.frozen:
		return partsim.Frozen
	case loops:
		return partsim.Failing
	case g.version == "":
		return partsim.Down
	case strings.HasSuffix(g.log, "ready\n"):
		return g.version
	}
	return "changing"
}

// peek returns "" for a file that is missing.
func (m *Machine) peek(path string) string {
	text, _ := os.ReadFile(m.path(path))
	return string(text)
}

func (p *player) runFile(name string) string { return failover.RuntimeDir + "/" + p.Name + "/" + name }

func (p *player) gateOpen(m *Machine) bool {
	_, err := os.Stat(m.path(p.runFile("open")))
	return err == nil
}

func (p *player) sliceFrozen() bool {
	return strings.Contains(p.home.peek("/sys/fs/cgroup/edgeraft.slice/"+failover.Slice(p.Name)+"/cgroup.events"), "frozen 1")
}

// look returns the programs by their part, and whether the supervisor has Compose at work.
func (p *player) look(m *Machine) (programs map[string]program, composing bool) {
	programs = map[string]program{}
	processes, _ := os.ReadDir(m.path("/proc")) // a machine that is off has none
	for _, process := range processes {
		dir := "/proc/" + process.Name()
		line := strings.ReplaceAll(m.peek(dir+"/cmdline"), "\x00", " ")
		rest, isPart := strings.CutPrefix(line, "/bin/busybox sh /part ")
		switch args := strings.Fields(rest); {
		case isPart && args[1] == p.Name:
			programs[args[2]] = program{version: args[0], frozen: groupFrozen(m.peek(dir + "/cgroup"))}
		case slices.Contains(args, "compose") && !slices.Contains(args, "config"):
			composing = composing || strings.Contains(m.peek(dir+"/cgroup"), "@"+p.Name+".service")
		}
	}
	for _, part := range p.Setup.Parts {
		g := programs[part.Name]
		g.log = m.peek("/var/log/" + p.Name + "/" + part.Name + ".log")
		programs[part.Name] = g
	}
	return programs, composing
}

// groupFrozen takes the text of /proc/PID/cgroup.
func groupFrozen(groups string) bool {
	_, group, _ := strings.Cut(groups, "0::")
	return slices.ContainsFunc([]string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}, func(top string) bool {
		events, _ := os.ReadFile(top + strings.TrimSpace(group) + "/cgroup.events") // only one of them exists
		return strings.Contains(string(events), "frozen 1")
	})
}
