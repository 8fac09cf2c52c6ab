package harness

import (
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// Folders is a cluster in which each device has a folder and a program that synchronises it.
type Folders struct {
	*Cluster
	Dirs map[*Agent]string
	Args func(*Agent) []string
	Proc map[*Agent]*lab.Process
}

func NewFolders(t *testing.T, devices int) *Folders {
	net := lab.New(t, devices)
	c := &Folders{Cluster: &Cluster{T: t, Net: net}, Dirs: map[*Agent]string{}, Proc: map[*Agent]*lab.Process{}}
	for i := range devices {
		a := NewAgent(t, net, i+1, "EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
		c.Agents = append(c.Agents, a)
		c.Dirs[a] = t.TempDir()
	}
	one := c.Agents[0]
	one.Start()
	invitation := clustertest.Init(t, one).Key
	for _, a := range c.Agents[1:] {
		a.Start()
		clustertest.Join(t, a, invitation)
	}
	c.AwaitMembers()
	return c
}
