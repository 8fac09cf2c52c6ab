package figures

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const brokerConfig = `user root
persistence false
set_tcp_nodelay true
sys_interval 1
listener 1883
allow_anonymous true
`

// foundMQTT founds a cluster of n devices, with a broker on another device.
func foundMQTT(t *testing.T, n int, transport string) (*agents.Cluster, *lab.Network) {
	t.Helper()
	needFigures(t)
	net := lab.New(t, n+1)
	startBroker(t, net)
	return foundAtBroker(t, net, transport), net
}

// startBroker starts a broker on the last device.
func startBroker(t testing.TB, net *lab.Network) *lab.Process {
	t.Helper()
	lab.NeedCommand(t, "mosquitto", "mosquitto")
	config := filepath.Join(t.TempDir(), "conf")
	if err := os.WriteFile(config, []byte(brokerConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	return net.Start(net.Devices(), lab.Command{Name: "the broker", Args: []string{"mosquitto", "-c", config}})
}

func foundAtBroker(t *testing.T, net *lab.Network, transport string) *agents.Cluster {
	t.Helper()
	n := net.Devices() - 1
	c := agents.New(t, net, n, "EDGERAFT_TRANSPORTS="+transport, fmt.Sprintf("EDGERAFT_MQTT_BROKERS=mqtt://%s:1883", net.Addr(n+1)))
	c.Found()
	return c
}

// TestBrokerReturnsMQTT measures the time from the start of a broker that was away to the first write.
func TestBrokerReturnsMQTT(t *testing.T) {
	needFigures(t)
	net := lab.New(t, 4)
	broker := startBroker(t, net)
	c := foundAtBroker(t, net, "mqtt")
	var times []time.Duration
	for n := range *runs {
		broker.Kill()
		pause(time.Duration(4+3*n) * time.Second)
		took, err := firstWrite(t.Context(), c.Agents[n%3], func() { broker = startBroker(t, net) })
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, took)
		c.Leader()
	}
	fmt.Printf("first write after the broker returns: %s\n", spread(times))
}

// TestMQTT compares the latency and the traffic of Raft over a broker and over UDP.
func TestMQTT(t *testing.T) {
	needFigures(t)
	for _, transport := range []string{"udp", "mqtt"} {
		t.Run(transport, func(t *testing.T) {
			c, _ := foundMQTT(t, 3, transport)
			leader := c.Leader()
			one := agents.Repeat(t, 1, *lasts, propose(t, leader))
			many := agents.Repeat(t, 32, *lasts, propose(t, leader))
			fmt.Printf("%-4s, 3 devices, 64 bytes, on the leader: one client %v median, %v p99; 32 clients %.0f proposals/s\n", transport,
				one[len(one)/2].Round(10*time.Microsecond), one[len(one)*99/100].Round(10*time.Microsecond), float64(len(many))/lasts.Seconds())
		})
	}
	fmt.Printf("through the broker, one client, 64 bytes, bytes of MQTT for each commit, heartbeats among them:\n%8s %10s %10s %14s\n", "devices", "broker in", "broker out", "leader sends")
	for _, n := range []int{3, 5, 9} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			c, _ := foundMQTT(t, n, "mqtt")
			leader := c.Leader()
			commits := 0
			in, out, up := moved(t, c, leader, func() { commits = len(agents.Repeat(t, 1, *lasts, propose(t, leader))) })
			fmt.Printf("%8d %10d %10d %14d\n", n, in/commits, out/commits, up/commits)
		})
	}
}

// moved returns the MQTT bytes that all agents send and receive while do runs, and the bytes that
// the leader sends.
func moved(t *testing.T, c *agents.Cluster, leader *agents.Agent, do func()) (in, out, up int) {
	t.Helper()
	count := func(sign int) {
		for _, a := range c.Agents {
			st, err := a.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			in += sign * int(st.Traffic.SentBytes)
			out += sign * int(st.Traffic.ReceivedBytes)
			if a == leader {
				up += sign * int(st.Traffic.SentBytes)
			}
		}
	}
	count(-1)
	do()
	count(1)
	return in, out, up
}
