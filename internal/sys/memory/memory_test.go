package memory

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/procfs"
)

func TestGroupLimit(t *testing.T) {
	mount := t.TempDir()
	for name, text := range map[string]string{
		"a/memory.max": "1000\n", "a/b/memory.max": "max\n", "a/b/c/memory.max": "2000\n", "memory/old/memory.limit_in_bytes": "500\n",
	} {
		name = filepath.Join(mount, name)
		if os.MkdirAll(filepath.Dir(name), 0o755) != nil || os.WriteFile(name, []byte(text), 0o644) != nil {
			t.Fatal("cannot write", name)
		}
	}
	for _, c := range []struct {
		groups []procfs.Cgroup
		want   uint64
	}{
		{[]procfs.Cgroup{{Path: "/a/b/c"}}, 1000},
		{[]procfs.Cgroup{{Controllers: []string{"cpu"}, Path: "/a"}, {Controllers: []string{"memory"}, Path: "/old"}, {Path: "/"}}, 500},
		{[]procfs.Cgroup{{Path: "/other"}}, math.MaxUint64},
		{nil, math.MaxUint64},
	} {
		if got := groupLimit(mount, c.groups); got != c.want {
			t.Errorf("%v: %d, want %d", c.groups, got, c.want)
		}
	}
}
