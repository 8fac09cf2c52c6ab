package integration

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestJoinAsNewKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net, agents: withKey(t, net, 3, append(peersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)}
	for _, a := range c.agents {
		a.start()
	}
	c.awaitMembers()
	followers := c.others(c.awaitLeader(c.agents))
	leaving := followers[0]
	dead := followers[1]
	dead.proc.Kill()
	leaving.must("put", "door", "open")
	if _, err := leaving.cli("", "join", "--as-new", "--yes"); err == nil || !strings.Contains(err.Error(), "start or remove "+dead.name()) {
		t.Fatalf("with one of three voters dead: %v", err)
	}
	leaving.must("put", "door", "shut")
	dead.start()
	c.awaitLeader(c.agents)
	leaving.must("join", "--as-new", "--yes")
	dead.must("put", "door", "open")
}
