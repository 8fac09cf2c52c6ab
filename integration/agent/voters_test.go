package agent

import (
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// Under load, a learner replaces a voter that is dead for dead_after. The dead device returns as a
// learner, and replaces the next dead voter.
func TestALearnerTakesADeadVotersPlace(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	key := seal.NewKey()
	c := &harness.Cluster{T: t, Net: net}
	for i := range 4 {
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521,10.77.0.4:7521",
			"EDGERAFT_BOOTSTRAP_EXPECT=3", "EDGERAFT_TIMING_HEARTBEAT=100ms", "EDGERAFT_TIMING_ELECTION=500ms", "EDGERAFT_DEAD_AFTER=2s")
		if err := seal.WriteKeyFile(filepath.Join(a.Dir, "cluster.key"), key, false); err != nil {
			t.Fatal(err)
		}
		c.Agents = append(c.Agents, a)
		a.Start()
	}
	awaitRoles(c, c.Agents, 3, "", "at first")
	c.Load = harness.StartLoad(t, c.Agents)
	defer c.Load.End()
	for round := range 2 {
		roles := rolesOf(c, c.Agents[0])
		var learner, victim *harness.Agent
		leader := c.AwaitLeader(c.Agents)
		for _, a := range c.Agents {
			switch {
			case roles[a.Name()] == "learner":
				learner = a
			case victim == nil && (a == leader) == (round == 0):
				victim = a // first the leader, and then a follower
			}
		}
		victim.Proc.Kill()
		awaitRoles(c, c.Others(victim), 3, victim.Name(), "with "+victim.Name()+" dead")
		if roles := rolesOf(c, learner); roles[learner.Name()] != "voter" {
			t.Errorf("round %d: %s has not taken the place of %s: %v", round, learner.Name(), victim.Name(), roles)
		}
		c.AwaitProgress(c.Others(victim))
		victim.Start()
		c.AwaitProgress(c.Agents)
		awaitRoles(c, c.Agents, 3, victim.Name(), "with "+victim.Name()+" back")
	}
	c.Load.End()
	c.Check("at the end")
}
