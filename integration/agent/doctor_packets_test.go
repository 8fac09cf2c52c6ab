package agent

import (
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The third device loses every batch. The first one sends batches, and the second one has them switched off.
func TestDoctorFindsLostBatches(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	net.LoseBatches(3)
	c := &harness.Cluster{T: t, Net: net, Agents: []*harness.Agent{harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2, "EDGERAFT_UDP_BATCHES=false"), harness.NewAgent(t, net, 3)}}
	harness.FormOf(t, c.Agents...)
	reports := doctors(c)
	reports[0].Must(t, "members", "warning", "not to a batch")
	reports[0].Must(t, "members", "ok", c.Agents[1].Name())
	reports[1].Must(t, "members", "ok", c.Agents[2].Name())
}
