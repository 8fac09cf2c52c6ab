package lab

import (
	"fmt"
	"os"
	"path/filepath"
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
}

// NewMemory creates a group without a limit. Its processes must be started later, so that they end before
// the group is removed.
func NewMemory(t testing.TB) *Memory {
	t.Helper()
	testenv.Root(t)
	m := &Memory{t: t, limitFile: "memory.max"}
	parent := cgroupRoot // in cgroup v2, a group with processes cannot share out memory
	own, err := os.ReadFile("/proc/self/cgroup")
	if _, rest, v1 := strings.Cut(string(own), ":memory:"); v1 {
		path, _, _ := strings.Cut(rest, "\n")
		parent = filepath.Join(cgroupRoot, "memory", path)
		m.limitFile = "memory.limit_in_bytes"
	}
	if err == nil {
		m.dir, err = os.MkdirTemp(parent, namespacePrefix)
	}
	if err != nil {
		testenv.Skip(t, "create a memory cgroup: %v", err)
	}
	t.Cleanup(func() {
		Eventually(t, "the memory cgroup is removed", time.Minute, func() error { return os.Remove(m.dir) })
	})
	return m
}

// Limit sets the limit. The kernel drops cached pages to keep it, and then kills a process.
func (m *Memory) Limit(mebibytes int) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, m.limitFile), fmt.Append(nil, int64(mebibytes)<<20), 0); err != nil {
		m.t.Fatalf("limit the memory: %v", err)
	}
}

// command returns a command line that runs args in the group, under the same process ID.
func (m *Memory) command(args []string) []string {
	return append([]string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, m.dir}, args...)
}
