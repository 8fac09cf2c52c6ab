package harness

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// Cluster is a set of devices on one network, with load on each.
type Cluster struct {
	T      *testing.T
	Net    *lab.Network
	Agents []*Agent // [i-1] is device i
	Load   *Load
	Checks int
}

// NewCluster returns three devices with the same settings, whose agents do not run yet.
func NewCluster(t *testing.T, net *lab.Network, settings ...string) *Cluster {
	c := &Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, NewAgent(t, net, i+1, settings...))
	}
	return c
}

// Others returns all devices except one.
func (c *Cluster) Others(not *Agent) []*Agent {
	return slices.DeleteFunc(slices.Clone(c.Agents), func(a *Agent) bool { return a == not })
}

// Form founds the cluster on device 1. Device 2 joins while its agent runs, and device 3 before its
// agent starts.
func (c *Cluster) Form() {
	c.T.Helper()
	one, two, three := c.Agents[0], c.Agents[1], c.Agents[2]
	one.Start()
	two.Start()
	invitation := clustertest.Init(c.T, one).Key
	clustertest.Join(c.T, two, invitation)
	clustertest.Join(c.T, three, invitation)
	three.Start()
	c.AwaitMembers()
}

// AwaitMembers waits until every device knows that all devices are voters.
func (c *Cluster) AwaitMembers() {
	c.T.Helper()
	clustertest.AwaitMembers(c.T, 60*time.Second*Slowness, c.Agents, clustertest.Want{Voters: len(c.Agents)})
}

// AwaitLeader waits until the given devices agree on a leader among them.
func (c *Cluster) AwaitLeader(among []*Agent) *Agent {
	c.T.Helper()
	return clustertest.AwaitLeader(c.T, 30*time.Second*Slowness, among)
}

// AwaitProgress waits until each of the given devices has acknowledged 20 more proposals.
func (c *Cluster) AwaitProgress(on []*Agent) {
	c.T.Helper()
	const more = 20
	start := make(map[int]int)
	for _, a := range on {
		start[a.Number] = c.Load.ackedOn(a.Number)
	}
	for _, a := range on {
		lab.Eventually(c.T, fmt.Sprintf("%d more proposals acknowledged on %s", more, a.Name()), 60*time.Second*Slowness, func() error {
			if n := c.Load.ackedOn(a.Number) - start[a.Number]; n < more {
				return fmt.Errorf("%d acknowledged", n)
			}
			return nil
		})
	}
}

// Check compares the histories of all devices with each other and with the answers to the
// proposers.
func (c *Cluster) Check(after string) {
	c.T.Helper()
	proposals := c.Load.SoFar()
	c.Checks++
	var end api.Applied
	lab.Eventually(c.T, "a last command for the check "+after, 30*time.Second*Slowness, func() (err error) {
		end, err = c.Agents[0].Propose(fmt.Sprintf("check %d", c.Checks))
		return err
	})
	acked := 0
	for _, p := range proposals {
		if p.Outcome == Acknowledged {
			acked++
		}
	}
	first := c.Agents[0].History(end.Index)
	for _, fault := range faultsIn(first, proposals, end.Index) {
		c.T.Errorf("%s: %s", after, fault)
	}
	for _, a := range c.Agents[1:] {
		lines := a.History(end.Index)
		for i := range min(len(lines), len(first)) {
			if lines[i] != first[i] {
				c.T.Fatalf("%s: the histories part at line %d: device-1 has %s%s has %s", after, i+1, first[i], a.Name(), lines[i])
			}
		}
		if len(lines) != len(first) {
			c.T.Errorf("%s: device-1 has %d events up to index %d, %s has %d", after, len(first), end.Index, a.Name(), len(lines))
		}
	}
	c.T.Logf("%s: %d events up to index %d alike on all devices, %d of %d proposals acknowledged", after, len(first), end.Index, acked, len(proposals))
}

// AwaitVoters waits until exactly these agents are the voters of a cluster with a leader.
func AwaitVoters(t *testing.T, agents ...*Agent) {
	t.Helper()
	clustertest.AwaitMembers(t, 60*time.Second*Slowness, agents, clustertest.Want{Voters: len(agents), Members: len(agents)})
}

func AwaitNoLeader(t *testing.T, agents ...*Agent) {
	t.Helper()
	for _, a := range agents {
		lab.Eventually(t, a.Name()+" has no leader", 30*time.Second*Slowness, func() error {
			st, err := a.Status()
			if err == nil && st.Cluster.Leader != "" {
				err = fmt.Errorf("it follows %s", st.Cluster.Leader)
			}
			return err
		})
	}
}

func ClusterIDOf(t *testing.T, a *Agent) string {
	t.Helper()
	st, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	return st.Cluster.ID
}
