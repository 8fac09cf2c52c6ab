package integration

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// Each command gives up long before the next heartbeat, so it fails if it waits for one.
func TestCommandsWithSlowHeartbeat(t *testing.T) {
	needMulticast(t)
	t.Parallel()
	net := lab.New(t, 4)
	const slow = "EDGERAFT_TIMING_HEARTBEAT=30s"
	c := newCluster(t, net, slow)
	one := c.agents[0]
	two := c.agents[1]
	three := c.agents[2]
	wait := (20 * time.Second * slowness).String()
	one.start()
	one.must("init")
	file := one.path("invitation")
	writeFile(t, file, []byte(one.awaitCLI("invite")))
	for _, a := range []*agent{two, three, newAgent(t, net, 4, slow)} {
		a.start()
		a.must("join", "--file", file, "--wait", wait)
	}
	two.must("members", "rename", "attic")
	one.must("members", "transfer", "attic")
	three.must("queue", "put", "jobs", "first")
	one.must("members", "demote", three.name()) // the fourth device is promoted first

	three.proc.Terminate(30 * time.Second * slowness)
	three.start()
	three.must("put", "door", "open")
	three.must("status", "--wait", wait)
}
