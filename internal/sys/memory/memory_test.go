package memory

import (
	"math"
	"os"
	"path/filepath"
	"testing"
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
	for groups, want := range map[string]uint64{"0::/a/b/c\n": 1000, "5:cpu:/a\n4:memory:/old\n0::/\n": 500, "0::/other\n": math.MaxUint64, "": math.MaxUint64} {
		if got := groupLimit(mount, groups); got != want {
			t.Errorf("%q: %d, want %d", groups, got, want)
		}
	}
}
