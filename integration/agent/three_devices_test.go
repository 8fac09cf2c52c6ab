package agent

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Three devices without configured addresses find each other by multicast. They lose no
// acknowledged command through all faults in survive.
func TestThreeDevices(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("NOT TESTED: multicast does not work under user-mode emulation; TestThreeDevicesConfigured is for that")
	}
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	harness.DetectRaces(c.Agents...)
	survive(c)
}

// The same test with configured addresses and without multicast, as on networks that block
// multicast, and under emulation.
func TestThreeDevicesConfigured(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		settings := []string{"EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521"}
		if harness.Emulated() {
			settings = append(settings, "EDGERAFT_TIMING_HEARTBEAT=1s", "EDGERAFT_TIMING_ELECTION=4s")
		}
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, settings...))
	}
	survive(c)
}

// survive runs a cluster through several faults: three ways to lose its leader, packet loss, and a
// power cut. What objects and watches show meanwhile must be linearizable.
func survive(c *harness.Cluster) {
	c.Form()
	for _, a := range c.Agents {
		if _, err := a.Propose("by hand on " + a.Name()); err != nil {
			c.T.Fatal(err)
		}
		a.Must("put", "key/"+a.Name(), "value of "+a.Name())
	}
	checkKeys(c)
	c.Load = harness.StartLoad(c.T, c.Agents)
	clients := startClients(c.T, c.Agents)
	c.AwaitProgress(c.Agents)
	c.Check("at first")

	leader := c.AwaitLeader(c.Agents)
	leader.Proc.Kill()
	c.AwaitProgress(c.Others(leader))
	leader.Start()
	c.AwaitProgress(c.Agents)
	c.Check("after kill -9 of the leader")

	leader = c.AwaitLeader(c.Agents)
	successor := c.Others(leader)[0]
	c.Others(leader)[1].Must("members", "transfer", successor.Name())
	if now := c.AwaitLeader(c.Agents); now != successor {
		c.T.Errorf("%s leads, want the chosen successor %s", now.Name(), successor.Name())
	}
	c.AwaitProgress(c.Agents)
	c.Check("after leadership was handed over")

	leader = c.AwaitLeader(c.Agents)
	c.Net.Isolate(leader.Number)
	c.AwaitLeader(c.Others(leader))
	c.AwaitProgress(c.Others(leader))
	c.Net.Heal()
	c.AwaitLeader(c.Agents)
	c.AwaitProgress(c.Agents)
	c.Check("after a partition that isolated the leader")

	leader = c.AwaitLeader(c.Agents)
	leader.Proc.Pause()
	c.AwaitLeader(c.Others(leader))
	c.AwaitProgress(c.Others(leader))
	leader.Proc.Resume()
	c.AwaitProgress(c.Agents)
	c.Check("after the leader hung for a while")

	c.Net.Loss(10)
	c.AwaitProgress(c.Agents)
	c.Net.Loss(0)
	c.Check("after loss of every tenth packet")

	for _, a := range c.Agents {
		a.Proc.Kill()
	}
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	c.AwaitProgress(c.Agents)
	c.Check("after the restart of all")

	clients.judge()
	c.Load.End()
	c.Check("at the end")
	checkKeys(c)
	for _, a := range c.Agents {
		a.Proc.Terminate(10 * time.Second * harness.Slowness)
	}
}

// checkKeys reads the keys of all devices on every device.
func checkKeys(c *harness.Cluster) {
	c.T.Helper()
	for _, reader := range c.Agents {
		for _, writer := range c.Agents {
			if got, want := reader.Must("get", "key/"+writer.Name()), "value of "+writer.Name(); got != want {
				c.T.Errorf("key of %s read on %s: %q, want %q", writer.Name(), reader.Name(), got, want)
			}
		}
	}
}
