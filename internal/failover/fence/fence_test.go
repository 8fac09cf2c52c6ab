package fence

import (
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/edgeraft/edgeraft/app/client/held"
)

const hour = 3600_000

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestGate(t *testing.T) {
	g := Gate(t.TempDir())
	for _, step := range []struct {
		what   string
		change func() error
		want   bool
	}{
		{"a boot", func() error { return nil }, false},
		{"opened", func() error { return g.Open(7, held.Now()+hour) }, true},
		{"expired", func() error { return g.Extend(held.Now()) }, false},
		{"renewed", func() error { return g.Extend(held.Now() + hour) }, true},
		{"closed", g.Close, false},
		{"renewed while it stops", func() error { return g.Extend(held.Now() + hour) }, false},
	} {
		must(t, step.change())
		if g.Passable() != step.want {
			t.Errorf("%s: passable is not %t", step.what, step.want)
		}
	}
}

// A plain folder stands for a control group without cgroup.kill and cgroup.events, as in cgroup v1. The
// tests with systemd cover the others.
func TestGuardWithoutCgroupKill(t *testing.T) {
	gate, slice := Gate(t.TempDir()), Slice(t.TempDir())
	awaitKill := func(meanwhile func()) {
		program := exec.CommandContext(t.Context(), "sleep", "60")
		must(t, program.Start())
		must(t, replace(slice.file("cgroup.procs"), strconv.Itoa(program.Process.Pid)))
		meanwhile()
		if err := program.Wait(); err == nil {
			t.Error("the program was not killed")
		}
		must(t, replace(slice.file("cgroup.procs"), ""))
	}
	in, supervisor, err := os.Pipe()
	must(t, err)
	defer in.Close()
	deadline := held.Now() + 300
	must(t, gate.Open(1, deadline))
	ended := make(chan error)
	go func() { ended <- Guard(gate, slice, int(in.Fd())) }()

	awaitKill(func() {})
	if held.Now() < deadline {
		t.Error("the program was killed during its lease")
	}
	awaitKill(func() {}) // a late start
	must(t, gate.Open(2, held.Now()+hour))
	awaitKill(func() { must(t, supervisor.Close()) })
	must(t, <-ended)
	if gate.Passable() {
		t.Error("the gate is open after the supervisor's end")
	}
}

func TestOnlyRootReadsTheSurvivorsRecord(t *testing.T) {
	g := Gate(t.TempDir())
	if err := g.KeepSurvivor([]byte("{}")); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(g.survivorFile()); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}
