package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const cgroupRoot = "/sys/fs/cgroup"

// Memory is a control group that limits the memory of its processes, with their page cache.
type Memory struct {
	t         testing.TB
	dir       string
	limitFile string
	cpuDir    string // only in cgroup v1, where each controller has its own groups
}

// NewMemory creates a group without a limit. Its processes must be started later, so that they end before
// the group is removed.
func NewMemory(t testing.TB) *Memory {
	t.Helper()
	testenv.Root(t)
	parent, v1 := ownGroup(t, "memory")
	if v1 {
		return &Memory{t: t, dir: newGroup(t, parent), limitFile: "memory.limit_in_bytes"}
	}
	// In cgroup v2, a group with processes cannot share out memory.
	return &Memory{t: t, dir: newGroup(t, cgroupRoot), limitFile: "memory.max"}
}

// ownGroup returns the group of this process, if the controller belongs to cgroup v1.
func ownGroup(t testing.TB, controller string) (dir string, v1 bool) {
	t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		testenv.Skip(t, "find the cgroup of this process: %v", err)
	}
	for line := range strings.Lines(string(own)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if slices.Contains(strings.Split(fields[1], ","), controller) {
			return filepath.Join(cgroupRoot, controller, fields[2]), true
		}
	}
	return "", false
}

func newGroup(t testing.TB, parent string) string {
	t.Helper()
	dir, err := os.MkdirTemp(parent, namespacePrefix)
	if err != nil {
		testenv.Skip(t, "create a cgroup: %v", err)
	}
	t.Cleanup(func() {
		Eventually(t, "the cgroup is removed", time.Minute, func() error { return os.Remove(dir) })
	})
	return dir
}

// Limit sets the limit. The kernel drops cached pages to keep it, and then kills a process.
func (m *Memory) Limit(mebibytes int) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, m.limitFile), fmt.Append(nil, int64(mebibytes)<<20), 0); err != nil {
		m.t.Fatalf("limit the memory: %v", err)
	}
}

// LimitProcessor also limits the group to a percentage of one core. Call it once, before a process starts.
func (m *Memory) LimitProcessor(percent int) {
	m.t.Helper()
	file := filepath.Join(m.dir, "cpu.max")
	if parent, v1 := ownGroup(m.t, "cpu"); v1 {
		m.cpuDir = newGroup(m.t, parent)
		file = filepath.Join(m.cpuDir, "cpu.cfs_quota_us")
	}
	const period = 100_000 // the kernel's default, in microseconds
	if err := os.WriteFile(file, fmt.Append(nil, period*percent/100), 0); err != nil {
		m.t.Fatalf("limit the processor time: %v", err)
	}
}

// command returns a command line that runs args in the group, under the same process ID.
func (m *Memory) command(args []string) []string {
	if m.cpuDir != "" {
		args = inGroup(m.cpuDir, args)
	}
	return inGroup(m.dir, args)
}

func inGroup(dir string, args []string) []string {
	return append([]string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, dir}, args...)
}
