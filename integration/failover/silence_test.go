package failover

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The holder is cut off while its program sends. After the cable is back, nothing of that copy may arrive.
func TestFencedProgramIsSilent(t *testing.T) {
	t.Parallel()
	const peer = 4
	net := lab.New(t, peer)
	tokens := net.ReceiveTokens(peer, lab.DropGone)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
			"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	c.Form()
	var newest uint64
	wrap := func(a *harness.Agent, prefix string) {
		net.Start(a.Number, lab.Command{
			Name: "the wrapper of " + a.Name(), Env: a.Env,
			Args: a.CommandLine("lock", "--ttl", "6s", "zigbee", "--", "bash", "-c", prefix+net.SendToken(peer)),
		})
		lab.Eventually(t, "the program on "+a.Name()+" sends", 10*harness.LockTTL*harness.Slowness, func() error {
			if tokens.Newest() == newest {
				return fmt.Errorf("the newest token is still %d", newest)
			}
			return nil
		})
		newest = tokens.Newest()
	}
	// The first program ends at SIGTERM, and the second one at SIGKILL.
	wrap(c.Agents[0], "")
	for i, prefix := range []string{"trap '' TERM; ", ""} {
		net.Isolate(i + 1)
		wrap(c.Agents[i+1], prefix)
		net.Heal()
		lab.Eventually(t, "the old connection ends", 10*harness.LockTTL*harness.Slowness, func() error {
			if tokens.Outdated() > 0 {
				return fmt.Errorf("%d are open", tokens.Outdated())
			}
			return nil
		})
		c.AwaitMembers()
	}
	if late := tokens.Late(); late > 0 {
		t.Errorf("%d messages of a fenced program arrived after those of its successor", late)
	}
}
