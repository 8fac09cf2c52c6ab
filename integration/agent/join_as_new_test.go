package agent

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestJoinAsNewKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net, Agents: harness.WithKey(t, net, 3, append(harness.PeersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)}
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	followers := c.Others(c.AwaitLeader(c.Agents))
	leaving := followers[0]
	dead := followers[1]
	dead.Proc.Kill()
	leaving.Must("put", "door", "open")
	if _, err := leaving.CLI("", "join", "--as-new", "--yes"); err == nil || !strings.Contains(err.Error(), "start or remove "+dead.Name()) {
		t.Fatalf("with one of three voters dead: %v", err)
	}
	leaving.Must("put", "door", "shut")
	dead.Start()
	c.AwaitLeader(c.Agents)
	leaving.Must("join", "--as-new", "--yes")
	dead.Must("put", "door", "open")
}
