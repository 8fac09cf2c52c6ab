package figures

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

const (
	// meteredWarmUp outlasts the greetings of new members, and the growth of the pauses between logins.
	meteredWarmUp = 4 * time.Minute
	meteredSample = 5 * time.Minute
	month         = 30 * 24 * time.Hour
)

// TestMeteredMQTT measures the IP bytes of devices whose only transport is MQTT with TLS.
func TestMeteredMQTT(t *testing.T) {
	needFigures(t)
	for _, load := range []struct {
		heartbeat time.Duration
		locks     int // on the first follower
	}{{time.Second, 0}, {time.Second, 1}, {time.Second, 5}, {5 * time.Second, 0}, {30 * time.Second, 0}} {
		t.Run(fmt.Sprintf("heartbeat=%v,locks=%d", load.heartbeat, load.locks), func(t *testing.T) {
			t.Parallel()
			c, broker := startMetered(t, load.heartbeat, true)
			clustertest.AwaitMembers(t, meteredWarmUp, c.Agents, clustertest.Want{Voters: 3, Members: 3})
			for i := range load.locks {
				lab.Start(t, c.Agents[1].Edgeraft("lock", fmt.Sprint("lock", i), "--", "sleep", "infinity"))
			}
			printMonthly(t, c, broker)
			if c.Leader() != c.Agents[0] {
				t.Error("the leader has changed")
			}
			for _, a := range c.Agents {
				st, err := a.AskStatus()
				if err != nil || len(st.Locks) != load.locks {
					t.Errorf("%s has the locks %v: %v", a, st.Locks, err)
				}
				if load.locks == 0 && st.Answer.Level != api.LevelFine {
					t.Errorf("%s says: %s", a, st.Answer.Text)
				}
			}
		})
	}
	t.Run("refused", func(t *testing.T) {
		t.Parallel()
		c, broker := startMetered(t, time.Second, false)
		printMonthly(t, c, broker)
	})
}

// startMetered starts three agents, and a broker with TLS that admits all of them or none.
func startMetered(t *testing.T, heartbeat time.Duration, admits bool) (*agents.Cluster, *lab.Process) {
	t.Helper()
	lab.NeedCommand(t, "mosquitto", "mosquitto")
	lab.NeedCommand(t, "openssl", "openssl")
	net := lab.New(t, 4)
	dir := t.TempDir()
	cert := filepath.Join(dir, "cert")
	key := filepath.Join(dir, "key")
	config := filepath.Join(dir, "conf")
	certify := exec.Command("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", cert,
		"-subj", "/CN=broker", "-addext", "subjectAltName=IP:"+net.Addr(4))
	if out, err := certify.CombinedOutput(); err != nil {
		t.Fatalf("create the certificate: %v: %s", err, out)
	}
	text := fmt.Sprintf("user root\nset_tcp_nodelay true\nlistener 8883\ncertfile %s\nkeyfile %s\nallow_anonymous %t\n", cert, key, admits)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	broker := net.Start(4, lab.Command{Name: "the broker", Args: []string{"mosquitto", "-c", config}})
	c := agents.New(t, net, 3, "EDGERAFT_TRANSPORTS=mqtt", "EDGERAFT_MQTT_BROKERS=mqtts://"+net.Addr(4), "EDGERAFT_MQTT_CA_FILE="+cert,
		"EDGERAFT_TIMING_HEARTBEAT="+heartbeat.String(), "EDGERAFT_TIMING_ELECTION="+(3*heartbeat).String())
	c.Init()
	for _, a := range c.Agents {
		a.Start()
	}
	return c, broker
}

func printMonthly(t *testing.T, c *agents.Cluster, broker *lab.Process) {
	t.Helper()
	devices := []*lab.Process{c.Agents[0].Process, c.Agents[1].Process, c.Agents[2].Process, broker}
	pause(meteredWarmUp)
	var before []int64
	for _, p := range devices {
		before = append(before, ipBytes(t, p))
	}
	pause(meteredSample)
	var gb []float64
	for i, p := range devices {
		gb = append(gb, float64(ipBytes(t, p)-before[i])*float64(month/meteredSample)/1e9)
	}
	fmt.Printf("%s, GB in 30 days: leader %.3f, followers %.3f and %.3f, broker %.3f\n", t.Name(), gb[0], gb[1], gb[2], gb[3])
}

// ipBytes returns what the interface of a process has sent and received, without Ethernet headers.
func ipBytes(t *testing.T, p *lab.Process) int64 {
	t.Helper()
	const ethernetHeader = 14
	counters := lab.Numbers(t, fmt.Sprintf("/proc/%d/net/dev", p.PID()))["eth0"]
	bytes := counters[0] + counters[8]
	packets := counters[1] + counters[9]
	return bytes - packets*ethernetHeader
}
