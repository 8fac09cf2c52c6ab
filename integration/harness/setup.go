package harness

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// NewLoneAgent prepares an agent without discovery on the loopback address, so that it needs
// neither a virtual network nor root.
func NewLoneAgent(t *testing.T, settings ...string) *Agent {
	t.Helper()
	return NewAgent(t, nil, 1, append([]string{"EDGERAFT_DISCOVERY=off", "EDGERAFT_UDP_LISTEN=127.0.0.1:0"}, settings...)...)
}

// StartAlone starts the agent without a virtual network.
func (a *Agent) StartAlone() {
	a.T.Helper()
	a.Proc = lab.Start(a.T, lab.Command{Name: "the agent", Args: append(Program, "run"), Env: a.Env})
	lab.Eventually(a.T, "the agent answers", 10*time.Second*Slowness, func() error {
		_, err := a.Status()
		return err
	})
}

// ThroughBroker prepares three devices that cannot reach each other, and a broker on a fourth
// device that they can reach.
func ThroughBroker(t *testing.T, secure bool) (*Cluster, *Broker) {
	net := lab.New(t, 4)
	net.ClientIsolation(true, 1, 2, 3)
	b := NewBroker(t, net, 4, secure)
	b.Start()
	c := &Cluster{T: t, Net: net}
	for i := range 3 {
		c.Agents = append(c.Agents, NewAgent(t, net, i+1, b.Settings("mqtt")...))
	}
	return c, b
}

// FormOf founds a cluster on the first agent, joins the others, and waits until all are voters.
func FormOf(t *testing.T, agents ...*Agent) (key string) {
	t.Helper()
	agents[0].Start()
	setup := clustertest.Init(t, agents[0])
	for _, a := range agents[1:] {
		clustertest.Join(t, a, setup.Key)
		a.Start()
	}
	AwaitVoters(t, agents...)
	return setup.Key
}

// QuietCluster forms a cluster of three devices without discovery.
func QuietCluster(t *testing.T, settings ...string) *Cluster {
	c := &Cluster{T: t, Net: lab.New(t, 3)}
	settings = append(settings, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
	for i := range 3 {
		c.Agents = append(c.Agents, NewAgent(t, c.Net, i+1, settings...))
	}
	c.Form()
	return c
}

// WithKey prepares n devices with the same key.
func WithKey(t *testing.T, net *lab.Network, n int, settings ...string) []*Agent {
	t.Helper()
	key := seal.NewKey()
	var agents []*Agent
	for i := range n {
		a := NewAgent(t, net, i+1, settings...)
		if err := seal.WriteKeyFile(filepath.Join(a.Dir, "cluster.key"), key, false); err != nil {
			t.Fatal(err)
		}
		agents = append(agents, a)
	}
	return agents
}

// PeersOf returns settings with the addresses of n devices and without multicast.
func PeersOf(n int) []string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("10.77.0.%d:7521", i+1))
	}
	return []string{"EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=" + strings.Join(all, ",")}
}

// LoneAgent starts a cluster of one device on a virtual network.
func LoneAgent(t *testing.T) *Agent {
	a := NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	a.Start()
	a.Must("init")
	return a
}

// allowVolatile lets an agent treat a tmpfs like a disk.
const allowVolatile = "EDGERAFT_VOLATILE_STORAGE=allow"
