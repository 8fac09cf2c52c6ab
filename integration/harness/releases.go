package harness

import (
	"os/exec"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// ReleasedCluster forms a cluster of three with the real program of a release, or with the program under
// test for "".
func ReleasedCluster(t *testing.T, revision string, settings ...string) *Cluster {
	c := UnformedCluster(t, revision, settings...)
	c.Form()
	return c
}

// UnformedCluster prepares the devices of a ReleasedCluster, and starts none.
func UnformedCluster(t *testing.T, revision string, settings ...string) *Cluster {
	c := &Cluster{T: t, Net: lab.New(t, 3)}
	settings = append(settings, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
		"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
	for i := range 3 {
		a := NewAgent(t, c.Net, i+1, settings...)
		if revision != "" {
			a.Release = lab.ReleaseBinary(t, revision)
		}
		c.Agents = append(c.Agents, a)
	}
	return c
}

// ClusterWithOldRules runs the last release on a log of release 0.2, so it has the lowest level.
func ClusterWithOldRules(t *testing.T) *Cluster {
	c := UnformedCluster(t, lab.LastRelease)
	founder := c.Agents[0]
	founder.Unpack(lab.SecondRelease + "/single")
	founder.Start()
	founder.AwaitCLI("members", "rename", founder.Name())
	invitation := founder.AwaitCLI("invite")
	for _, a := range c.Others(founder) {
		a.Env = append(a.Env, fixtureCluster)
		a.Start()
		clustertest.Join(t, a, invitation)
	}
	c.AwaitMembers()
	return c
}

const fixtureCluster = "EDGERAFT_CLUSTER=home"

// Unpack gives a device a data folder that a release has written: scripts/make-fixtures.sh.
func (a *Agent) Unpack(fixture string) {
	a.T.Helper()
	const script = `mkdir -m 700 "$1/data" && tar -xzf "$0" -C "$1/data" && mv "$1/data/cluster.key" "$1" && rm -rf "$1/data/addresses"`
	if out, err := exec.Command("sh", "-c", script, "../../internal/agent/testdata/"+fixture+".tar.gz", a.Dir).CombinedOutput(); err != nil {
		a.T.Fatalf("unpack %s: %v: %s", fixture, err, out)
	}
	a.Env = append(a.Env, fixtureCluster)
}

// Upgrade replaces the agent by the program under test.
func (a *Agent) Upgrade() {
	if a.Proc.Running() {
		a.Proc.Terminate(30 * time.Second * Slowness)
	}
	a.Release = ""
	a.Start()
}
