package programs

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// TestPythonQueues runs the Python tests that start agents of their own, with each version of Python.
func TestPythonQueues(t *testing.T) {
	t.Parallel()
	env := []string{
		"PYTHONPATH=../../python:../../python/tests",
		harness.EnvBinary + "=" + harness.Program[len(harness.Program)-1],
	}
	for name, python := range pythons(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tests := lab.New(t, 1).Start(1, lab.Command{Name: "the Python " + name, Env: env,
				Args: append(python, "-B", "-X", "dev", "-W", "error", "-m", "unittest", "-f", "test_queues", "test_job_times", "test_presence", "test_outages")})
			if err := tests.Wait(10 * time.Minute); err != nil {
				t.Errorf("%v\n%s", err, tests.Log())
			}
		})
	}
}

// TestPythonThroughNetworkOutage separates all devices for longer than the TTL of the programs' sessions.
func TestPythonThroughNetworkOutage(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	c := &harness.Cluster{T: t, Net: lab.New(t, 3)}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, c.Net, i+1, harness.PeersOf(3)...))
	}
	c.Form()
	outputs := make([]harness.Collector, len(c.Agents))
	var programs []*lab.Process
	for i, a := range c.Agents {
		programs = append(programs, lab.Start(t, lab.Command{Name: "the gardener of " + a.Name(), Stdout: &outputs[i],
			Env: append([]string{"PYTHONPATH=../../python"}, a.Env...), Args: []string{"python3", "-Bu", "testdata/gardener.py", a.Name()}}))
	}
	allPrint := func(lines ...string) {
		for i := range outputs {
			awaitExactLines(t, &outputs[i], lines...)
		}
	}
	one := c.Agents[0]
	alive := func() map[string]uint64 { // the index of each key's last change
		indexes := map[string]uint64{}
		for _, item := range askSocket[api.List](one, "GET /v1/kv?prefix=alive/", "").Items {
			indexes[item.Key] = item.Index
		}
		return indexes
	}
	allPrint("attempt 1")
	want := alive()

	c.Net.Partition([]int{1}, []int{2})
	allPrint("attempt 1", "lost")
	lab.Eventually(t, "the outage has lasted two TTLs", time.Minute, func() error {
		status, err := one.Status()
		if err != nil {
			return err
		}
		if ago := status.Cluster.LeaderContactMS; ago == nil || *ago < 10_000 {
			return fmt.Errorf("the cluster is %+v", status.Cluster)
		}
		return nil
	})
	c.Net.Heal()
	allPrint("attempt 1", "lost", "given back", "attempt 2")

	programs[0].Kill()
	delete(want, "alive/"+one.Name())
	lab.Eventually(t, "the key of the dead program goes, and the others were never put again", time.Minute, func() error {
		if got := alive(); !maps.Equal(got, want) {
			return fmt.Errorf("the keys are %v, want %v", got, want)
		}
		return nil
	})
}
