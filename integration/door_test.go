package integration

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// A new device knows only the address of a follower, and at first cannot reach the leader.
func TestJoinThroughAFollower(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := newCluster(t, net, peersOf(3)...)
	c.form()
	leader := c.awaitLeader(c.agents)
	follower := c.others(leader)[0]
	door := net.Addr(follower.i) + ":7521"
	fresh := newAgent(t, net, 4, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS="+door)
	net.ClientIsolation(true, leader.i, fresh.i)
	clustertest.Join(t, fresh, leader.must("invite"))
	fresh.start()
	fresh.awaitFinding("looking_for_cluster", "hears "+follower.name(), "but not the leader "+leader.name())
	report, _ := fresh.cli("", "doctor") // its exit code also depends on this machine
	for _, want := range []string{door + " answers", "does not answer by UDP"} {
		if !strings.Contains(report, want) {
			t.Errorf("doctor does not say %q:\n%s", want, report)
		}
	}

	net.ClientIsolation(false, leader.i, fresh.i)
	c.awaitLeader(append(c.agents, fresh))
}
