package harness

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// UpgradedCluster is founded by release 0.6, so it has the lowest level.
func UpgradedCluster(t *testing.T, settings ...string) *Cluster {
	c := ReleasedCluster(t, lab.SixthRelease, settings...)
	for _, a := range c.Agents {
		a.Upgrade()
	}
	c.AwaitMembers()
	return c
}

// ReleasedCluster forms a cluster of three with the real program of a release, or with the program under
// test for "".
func ReleasedCluster(t *testing.T, revision string, settings ...string) *Cluster {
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
	c.Form()
	return c
}

// Upgrade replaces the agent by the program under test.
func (a *Agent) Upgrade() {
	if a.Proc.Running() {
		a.Proc.Terminate(30 * time.Second * Slowness)
	}
	a.Release = ""
	a.Start()
}

// ExpectNoDowngrade starts a stopped agent with an earlier release, which must end for this reason.
func (c *Cluster) ExpectNoDowngrade(t *testing.T, back *Agent, release, reason string) {
	t.Helper()
	back.Release = lab.ReleaseBinary(t, release)
	back.Proc = c.Net.Start(back.Number, lab.Command{Name: "the earlier release", Args: back.CommandLine("run"), Env: back.Env})
	if err := back.Proc.Wait(30 * time.Second * Slowness); err == nil || !strings.Contains(back.Proc.Log(), reason) {
		t.Fatalf("the earlier release ended with: %v", err)
	}
}
