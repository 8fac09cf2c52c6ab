package figures

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	bridgedKeys = 1000
	// changes stays below the burst of the bridge.
	changes = 900
)

func bridgeSettings(broker string) []string {
	return []string{"EDGERAFT_BRIDGE_BROKER=mqtt://" + broker, "EDGERAFT_BRIDGE_READ=house/", "EDGERAFT_BRIDGE_WRITE=house/", "EDGERAFT_BRIDGE_PROPOSE=true"}
}

// localBroker starts Mosquitto on the loopback interface, and returns its address.
func localBroker(t *testing.T, noDelay bool) string {
	t.Helper()
	lab.NeedCommand(t, "mosquitto", "mosquitto")
	port := agents.Ports(t, 1)[0]
	config := filepath.Join(t.TempDir(), "conf")
	text := fmt.Sprintf("user root\nset_tcp_nodelay %t\nmax_queued_messages 2000\nlistener %d 127.0.0.1\nallow_anonymous true\n", noDelay, port)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	lab.Start(t, lab.Command{Name: "the broker", Args: []string{"mosquitto", "-c", config}})
	address := fmt.Sprint("127.0.0.1:", port)
	lab.Eventually(t, "the broker listens", 10*time.Second, func() error {
		c, err := net.Dial("tcp", address)
		if err == nil {
			err = c.Close()
		}
		return err
	})
	return address
}

func connectClient(t *testing.T, broker, id string, receive func(*mqttcomms.Message)) *mqttcomms.Connection {
	t.Helper()
	shared := mqttcomms.SharedClient{Access: mqttcomms.Access{Brokers: []string{"mqtt://" + broker}}, ClientID: id, KeepAlive: time.Minute, Will: id}
	c, err := shared.Connect(t.Context(), false, receive)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(false) })
	return c
}

func awaitBridge(t *testing.T, c *agents.Cluster) (leader *agents.Agent) {
	t.Helper()
	leader = c.Leader()
	lab.Eventually(t, "the bridge is online", time.Minute, func() error {
		st, err := leader.Status(t.Context())
		if err == nil && st.Bridge.State != api.BridgeOnline {
			err = fmt.Errorf("it is %s", st.Bridge.State)
		}
		return err
	})
	return leader
}

func put(t *testing.T, a *agents.Agent, key string) {
	t.Helper()
	if _, err := a.Put(t.Context(), key, make([]byte, 64), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
}

// TestBridgeLatencyMQTT compares a put on the leader with the way from one client's set to another
// client's receipt. The two take turns.
func TestBridgeLatencyMQTT(t *testing.T) {
	needFigures(t)
	for _, noDelay := range []bool{true, false} {
		t.Run(fmt.Sprint(noDelay), func(t *testing.T) {
			broker := localBroker(t, noDelay)
			c := agents.New(t, nil, 3, bridgeSettings(broker)...)
			c.Found()
			leader := awaitBridge(t, c)
			received := make(chan time.Time, 1)
			sender := connectClient(t, broker, "sender", func(*mqttcomms.Message) {})
			receiver := connectClient(t, broker, "receiver", func(*mqttcomms.Message) { received <- time.Now() })
			if err := receiver.Subscribe(t.Context(), mqttcomms.Subscription{Filter: "edgeraft/default/kv/house/pump"}); err != nil {
				t.Fatal(err)
			}
			var puts, sets []time.Duration
			for range changes {
				began := time.Now()
				put(t, leader, "private")
				puts = append(puts, time.Since(began))
				began = time.Now()
				if err := sender.Publish(t.Context(), mqttcomms.Message{Topic: "edgeraft/default/set/house/pump", Payload: make([]byte, 64)}); err != nil {
					t.Fatal(err)
				}
				sets = append(sets, (<-received).Sub(began))
			}
			fmt.Printf("set_tcp_nodelay %-5t a put: %s; from set to kv: %s\n", noDelay, milliseconds(puts), milliseconds(sets))
		})
	}
}

func milliseconds(times []time.Duration) string {
	slices.Sort(times)
	return fmt.Sprintf("median %.2f ms, p99 %.2f ms", times[len(times)/2].Seconds()*1000, times[len(times)*99/100].Seconds()*1000)
}

// TestBridgeMemoryMQTT compares leaders with and without a bridge, after the same changes.
func TestBridgeMemoryMQTT(t *testing.T) {
	needFigures(t)
	broker := localBroker(t, true)
	plain := agents.New(t, nil, 3)
	plain.Found()
	bridged := agents.New(t, nil, 3, bridgeSettings(broker)...)
	bridged.Found()
	leaders := []*agents.Agent{plain.Leader(), awaitBridge(t, bridged)}
	for i := range bridgedKeys {
		for _, a := range leaders {
			put(t, a, fmt.Sprint("house/", i))
		}
	}
	pause(*idle)
	for i, name := range []string{"without a bridge", "with a bridge"} {
		status := lab.Numbers(t, fmt.Sprintf("/proc/%d/status", leaders[i].Process.PID()))
		fmt.Printf("the leader with %d keys, %-16s: %d KiB resident, %d KiB private\n", bridgedKeys, name, status["VmRSS"][0], status["RssAnon"][0])
	}
}

// arrivals gets the time of each line "online".
type arrivals chan time.Time

func (a arrivals) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "online") {
		select {
		case a <- time.Now():
		default:
		}
	}
	return len(p), nil
}

// TestBridgeTakeoverMQTT measures the time from a power cut of the leader until a client reads "online".
func TestBridgeTakeoverMQTT(t *testing.T) {
	needFigures(t)
	for _, transport := range []string{"udp", "mqtt"} {
		t.Run(transport, func(t *testing.T) {
			net := lab.New(t, 4)
			startBroker(t, net)
			c := agents.New(t, net, 3, append(bridgeSettings(net.Addr(4)), "EDGERAFT_TRANSPORTS="+transport, "EDGERAFT_MQTT_BROKERS=mqtt://"+net.Addr(4))...)
			c.Found()
			online := make(arrivals, 1)
			net.Start(4, lab.Command{Name: "a client", Args: []string{"mosquitto_sub", "-t", "edgeraft/default/bridge"}, Stdout: online})
			var times []time.Duration
			for range *runs {
				leader := awaitBridge(t, c)
				select {
				case <-online:
				default:
				}
				<-online // the next repeat is far away now
				device := slices.Index(c.Agents, leader) + 1
				net.Unplug(device, true)
				began := time.Now()
				leader.Process.Kill()
				times = append(times, (<-online).Sub(began))
				net.Unplug(device, false)
				leader.Start()
			}
			fmt.Printf("%-4s from a power cut of the bridge to online: %s\n", transport, spread(times))
		})
	}
}
