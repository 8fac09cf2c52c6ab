package agent

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// Each command gives up long before the next heartbeat, so it fails if it waits for one.
func TestCommandsWithSlowHeartbeat(t *testing.T) {
	harness.NeedMulticast(t)
	t.Parallel()
	net := lab.New(t, 4)
	const slow = "EDGERAFT_TIMING_HEARTBEAT=30s"
	c := harness.NewCluster(t, net, slow)
	one := c.Agents[0]
	two := c.Agents[1]
	three := c.Agents[2]
	wait := (20 * time.Second * harness.Slowness).String()
	one.Start()
	one.Must("init")
	file := one.Path("invitation")
	writeFile(t, file, []byte(one.AwaitCLI("invite")))
	for _, a := range []*harness.Agent{two, three, harness.NewAgent(t, net, 4, slow)} {
		a.Start()
		a.Must("join", "--file", file, "--wait", wait)
	}
	two.Must("members", "rename", "attic")
	one.Must("members", "transfer", "attic")
	three.Must("queue", "put", "jobs", "first")
	one.Must("members", "demote", three.Name()) // the fourth device is promoted first

	three.Proc.Terminate(30 * time.Second * harness.Slowness)
	three.Start()
	three.Must("put", "door", "open")
	three.Must("status", "--wait", wait)
}
