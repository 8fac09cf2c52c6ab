package runs

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const envFile = "EDGERAFT_TEST_RUNS"

func TestMain(m *testing.M) {
	if file := os.Getenv(envFile); file != "" {
		if err := Work([]string{file, "7"}); err != nil {
			panic(err)
		}
		return
	}
	os.Exit(m.Run())
}

// A copy that was stopped did not run meanwhile, and is still the same run.
func TestRecord(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	name := filepath.Join(t.TempDir(), "runs")
	if err := Create(name); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), envFile+"="+name, "EDGERAFT_TOKEN=5")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	await := func(spells int) Run {
		t.Helper()
		for {
			all, err := Read(name)
			if err != nil {
				t.Fatal(err)
			}
			if len(all) == 1 && len(all[0].Spells) >= spells {
				return all[0]
			}
			<-time.After(signEvery)
		}
	}
	await(1)
	for _, s := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
		if err := cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * stopped)
	}
	r := await(2)
	if r.Device != 7 || r.PID != cmd.Process.Pid || r.Token != 5 {
		t.Errorf("the run is %+v, of process %d", r, cmd.Process.Pid)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestJudge(t *testing.T) {
	t.Parallel()
	run := func(times ...time.Duration) (r Run) {
		for i := 0; i < len(times); i += 2 {
			r.Spells = append(r.Spells, Spell{times[i], times[i+1]})
		}
		return r
	}
	for _, c := range []struct {
		name     string
		runs     []Run
		overlaps []time.Duration
		gap      time.Duration
	}{
		{name: "one", runs: []Run{run(10, 20)}},
		{"one after the other", []Run{run(10, 20), run(25, 30)}, nil, 5},
		{"both for a while", []Run{run(10, 20), run(15, 30)}, []time.Duration{5}, 0},
		{"started while the other was stopped, which then went on", []Run{run(10, 20, 50, 52), run(40, 90)}, []time.Duration{2}, 0},
		{"started while the other was stopped, which was killed", []Run{run(10, 20), run(40, 90)}, nil, 20},
		{"one sign of life too many", []Run{run(10, 20, 50, 50), run(40, 90)}, []time.Duration{0}, 0},
		{"stopped, and nobody else started", []Run{run(10, 20, 50, 60), run(61, 90)}, nil, 1},
		{"three at once", []Run{run(10, 40), run(20, 40), run(30, 40)}, []time.Duration{20, 10, 10}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []time.Duration
			for _, o := range Overlaps(c.runs) {
				got = append(got, o.Lasted)
			}
			if len(got) != len(c.overlaps) {
				t.Fatalf("overlaps %v, want %v", got, c.overlaps)
			}
			for i := range got {
				if got[i] != c.overlaps[i] {
					t.Errorf("overlaps %v, want %v", got, c.overlaps)
				}
			}
			if gap := LongestGap(c.runs, 0, 100); gap != c.gap {
				t.Errorf("a gap of %d, want %d", gap, c.gap)
			}
		})
	}
}
