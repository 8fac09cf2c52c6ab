package programs

import (
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// TestPythonClient runs the tests of the Python client from its wheel with each version of Python.
// Meanwhile the agent is killed and restarted.
func TestPythonClient(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("not a matter of the processor")
	}
	versions := pythons(t)
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	a.Start()
	a.Must("init")
	dist := t.TempDir()
	if out, err := exec.Command("../../scripts/wheel.sh", "1.0", dist).CombinedOutput(); err != nil {
		t.Fatalf("wheel.sh: %v\n%s", err, out)
	}
	env := append([]string{"PYTHONPATH=" + filepath.Join(dist, "edgeraft-1.0-py3-none-any.whl"), "PYTHONDONTWRITEBYTECODE=1"}, a.Env...)
	clients, outputs := map[string]*lab.Process{}, map[string]*harness.Collector{}
	for name, python := range versions {
		outputs[name] = new(harness.Collector)
		clients[name] = lab.Start(t, lab.Command{Name: "the Python " + name, Env: env, Stdout: outputs[name],
			Args: append(python, "-X", "dev", "-W", "error", "../../python/tests/test_client.py")})
	}
	all := func(say string) {
		for name, out := range outputs {
			lab.Eventually(t, "the Python "+name+" says "+say, time.Minute, func() error {
				if !strings.Contains(out.String(), say) {
					return errors.New(clients[name].Log())
				}
				return nil
			})
		}
	}
	all("ready")
	a.Proc.Kill()
	all("lost")
	a.Start()
	for name, client := range clients {
		if err := client.Wait(2 * time.Minute); err != nil {
			t.Errorf("the Python %s: %v\n%s", name, err, client.Log())
		}
	}
	for name, python := range versions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withTests := slices.Concat(env, []string{env[0] + ":../../python/tests", "EDGERAFT_TEST_PYTHON=" + strings.Join(python, " ")})
			tests := lab.Start(t, lab.Command{Name: "the Python " + name, Env: withTests,
				Args: append(python, "-X", "dev", "-W", "error", "-m", "unittest", "test_locks", "test_fences", "test_types", "test_objects", "test_edits", "test_reads", "test_outcomes", "test_blocks", "test_waits")})
			if err := tests.Wait(10 * time.Minute); err != nil {
				tests.Abort() // With -X dev, a Python that hangs then prints where each thread waits.
				t.Errorf("locks and objects: %v\n%s", err, tests.Log())
			}
		})
	}
}
