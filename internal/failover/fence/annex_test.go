package fence

import (
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/prometheus/procfs"

	"github.com/edgeraft/edgeraft/app/client/held"
)

// annexed returns an empty slice with one annexed group, both plain folders.
func annexed(t *testing.T) (slice, group Slice) {
	before := annexDir
	annexDir = t.TempDir()
	t.Cleanup(func() { annexDir = before })
	slice = Slice(t.TempDir())
	group = Slice(t.TempDir())
	must(t, slice.Annex([]Slice{group + "-ended", group}))
	return slice, group
}

func TestGuardEndsAnAnnexedGroupWithTheLease(t *testing.T) {
	slice, group := annexed(t)
	gate := Gate(t.TempDir())
	deadline := held.Now() + hour
	must(t, gate.Open(1, deadline))
	if next := enforce(gate, slice); next != deadline {
		t.Errorf("beside an empty slice the guard looks again at %d, and not at %d", next, deadline)
	}
	program := exec.CommandContext(t.Context(), "sleep", "60")
	must(t, program.Start())
	must(t, replace(group.file("cgroup.procs"), strconv.Itoa(program.Process.Pid)))
	must(t, gate.Extend(held.Now()))
	enforce(gate, slice)
	if err := program.Wait(); err == nil {
		t.Error("the program was not killed")
	}
	must(t, slice.Annex(nil))
	if !slice.Empty() {
		t.Error("the group still counts")
	}
}

func TestAnnexedGroupFollowsItsSlice(t *testing.T) {
	slice, group := annexed(t)
	for _, s := range []Slice{slice, group} {
		must(t, os.WriteFile(s.file("cgroup.freeze"), []byte("0"), 0o600))
		must(t, os.WriteFile(s.file("cgroup.kill"), nil, 0o600))
	}
	for _, frozen := range []bool{true, false} {
		if must(t, slice.Freeze(frozen)); group.Frozen() != frozen {
			t.Errorf("frozen is not %t", frozen)
		}
	}
	must(t, os.WriteFile(group.file("cgroup.events"), []byte("populated 1"), 0o600))
	if slice.Kill(); readNumber(group.file("cgroup.kill")) != 1 {
		t.Error("the group was not killed")
	}
}

func TestPathToAScope(t *testing.T) {
	for path, want := range map[string]string{
		"/system.slice/docker-1.scope":        "/system.slice/docker-1.scope",
		"/my.slice/docker-1.scope/init.scope": "/my.slice/docker-1.scope",
		"/system.slice/docker-2.scope":        "",
	} {
		groups := []procfs.Cgroup{{Path: "/"}, {Path: path}, {Path: "/other"}}
		if got, _ := pathTo(groups, "docker-1.scope"); got != want {
			t.Errorf("%q: %q, want %q", path, got, want)
		}
	}
}
