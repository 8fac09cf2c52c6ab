package fence

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestProcessesOfNestedGroups(t *testing.T) {
	s := Slice(t.TempDir())
	for group, pids := range map[string]string{".": "", "a.service": "11\n12\n", "b.scope": "0\n", "b.scope/init/inner": "13\n"} {
		if err := os.MkdirAll(s.file(group), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(s.file(group), "cgroup.procs"), []byte(pids), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.Processes(); !slices.Equal(got, []int{11, 12, 13}) {
		t.Errorf("the processes are %v", got)
	}
	if got := Slice(s.file("gone")).Processes(); got != nil {
		t.Errorf("a missing group has %v", got)
	}
}
