package rafttest

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

var calmHours = flag.Int("hours", 1, "for how many simulated hours a leader that lives must stay the leader, in each of the disturbances")

// The timing of an agent: ticks of 50 ms, a heartbeat every 500 ms, an election
// timeout of 1.2 s.
const (
	agentHeartbeat = 10
	agentElection  = 24
	ticksPerHour   = 3600 * 20
)

// TestCalm: a living leader is not replaced, even if the network loses packets
// and the devices are busy, although followers give up a silent leader quickly.
func TestCalm(t *testing.T) {
	testenv.Slow(t)
	timing := func(cfg *raft.Config) { cfg.HeartbeatTicks, cfg.ElectionTicks = agentHeartbeat, agentElection }
	for _, voters := range []int{3, 5} {
		for name, disturb := range map[string]func(*Cluster, *Node){
			"nothing":             func(*Cluster, *Node) {},
			"5 % loss":            func(c *Cluster, _ *Node) { c.Net.Loss = 50 },
			"20 % loss":           func(c *Cluster, _ *Node) { c.Net.Loss = 200 },
			"no processor time":   func(c *Cluster, _ *Node) { c.starve() },
			"slow disk of leader": func(_ *Cluster, lead *Node) { lead.Disk.MinDelay, lead.Disk.MaxDelay = 20*Tick, 200*Tick },
			"slow disk of another": func(c *Cluster, lead *Node) {
				c.beside(lead).Disk.MinDelay, c.beside(lead).Disk.MaxDelay = 20*Tick, 200*Tick
			},
		} {
			t.Run(fmt.Sprintf("%d voters, %s", voters, name), func(t *testing.T) {
				t.Parallel()
				c := New(Options{Seed: 1, Voters: voters, Config: timing, Sleepy: true, Trace: 200})
				if !c.RunUntil(10*agentElection, func() bool { return c.Leader() != nil }) {
					t.Fatal("no leader")
				}
				lead := c.Leader()
				disturb(c, lead)
				term := lead.Status().Term
				for minute := range *calmHours * 60 {
					c.Propose(minute%voters, []byte("x"))
					if c.RunUntil(ticksPerHour/60, func() bool { return !lead.leads(term) }) || c.Failed() != nil {
						t.Fatalf("replaced in minute %d\n%s", minute, strings.Join(c.trace, "\n"))
					}
				}
			})
		}
	}
}

// beside returns a node other than n.
func (c *Cluster) beside(n *Node) *Node { return c.Nodes[(n.Index+1)%len(c.Nodes)] }

// starve pauses every node for a third of the time, up to 150 ms each, as on
// devices without enough processor time.
func (c *Cluster) starve() {
	for _, n := range c.Nodes {
		var again func()
		again = func() {
			pause := 1 + n.rng.Intn(3)
			n.Pause(pause)
			c.After(pause+1+n.rng.Intn(8), again)
		}
		again()
	}
}
