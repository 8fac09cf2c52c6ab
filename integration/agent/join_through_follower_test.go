package agent

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// A new device knows only the address of a follower, and at first cannot reach the leader.
func TestJoinThroughAFollower(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := harness.NewCluster(t, net, harness.PeersOf(3)...)
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	follower := c.Others(leader)[0]
	door := net.Addr(follower.Number) + ":7521"
	fresh := harness.NewAgent(t, net, 4, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS="+door)
	net.ClientIsolation(true, leader.Number, fresh.Number)
	clustertest.Join(t, fresh, leader.Must("invite"))
	fresh.Start()
	fresh.AwaitFinding("looking_for_cluster", "hears "+follower.Name(), "but not the leader "+leader.Name())
	report, _ := fresh.CLI("", "doctor") // its exit code also depends on this machine
	for _, want := range []string{door + " answers", "does not answer by UDP"} {
		if !strings.Contains(report, want) {
			t.Errorf("doctor does not say %q:\n%s", want, report)
		}
	}

	net.ClientIsolation(false, leader.Number, fresh.Number)
	c.AwaitLeader(append(c.Agents, fresh))
}
