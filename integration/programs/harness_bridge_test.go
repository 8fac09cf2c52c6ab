package programs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// below is the beginning of the topics of the cluster.
const below = "edgeraft/default/"

// bridged is a cluster with a bridge, and its broker on one more device. The clients run there, too.
type bridged struct {
	*harness.Cluster
	broker *harness.Broker
}

// newBridged prepares the devices with the settings of docs/programs/bridge.md, and with commands.
func newBridged(t *testing.T, devices int, settings ...string) *bridged {
	t.Helper()
	lab.NeedCommand(t, "mosquitto_sub", "mosquitto-clients")
	net := lab.New(t, devices+1)
	b := &bridged{&harness.Cluster{T: t, Net: net}, harness.NewBroker(t, net, devices+1, false)}
	for i := range devices {
		a := harness.NewAgent(t, net, i+1, append([]string{"EDGERAFT_BRIDGE_PROPOSE=true"}, settings...)...)
		harness.AppendTo(t, a.Dir+"/edgeraft.toml", b.fromPage("toml", 0))
		b.Agents = append(b.Agents, a)
	}
	harness.DetectRaces(b.Agents...)
	return b
}

// start starts the broker and the cluster, and returns the device that bridges.
func (b *bridged) start() *harness.Agent {
	b.T.Helper()
	b.broker.Start()
	harness.FormOf(b.T, b.Agents...)
	return b.awaitOnline(b.Agents)
}

// fromPage returns the nth block of a language in docs/programs/bridge.md, with the address of the broker.
func (b *bridged) fromPage(language string, n int) string {
	b.T.Helper()
	page, err := os.ReadFile("../../docs/programs/bridge.md")
	if err != nil {
		b.T.Fatal(err)
	}
	var blocks []string
	for i, part := range strings.Split(string(page), "```") {
		if text, ok := strings.CutPrefix(part, language+"\n"); ok && i%2 == 1 {
			blocks = append(blocks, text)
		}
	}
	if n >= len(blocks) {
		b.T.Fatalf("docs/programs/bridge.md has %d blocks of %q", len(blocks), language)
	}
	return strings.ReplaceAll(blocks[n], "192.168.1.11", b.Net.Addr(b.broker.Number))
}

// run runs a client beside the broker, and returns its output.
func (b *bridged) run(stdin string, args ...string) string {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), time.Minute*harness.Slowness)
	defer cancel()
	if strings.HasPrefix(args[0], "mosquitto_") {
		args = append(args, b.broker.Login...)
	}
	cmd := exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", b.Net.Namespace(b.broker.Number)}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.T.Fatalf("%.200q: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// publish publishes with MQTT 3.1.1 at QoS 1.
func (b *bridged) publish(topic, payload string, flags ...string) {
	b.T.Helper()
	b.run("", append([]string{"mosquitto_pub", "-V", "311", "-q", "1", "-t", below + topic, "-m", payload}, flags...)...)
}

// ask sends a request with MQTT 5, and returns the response. The correlation data may be "".
func (b *bridged) ask(topic, payload, correlation string) string {
	b.T.Helper()
	args := []string{"mosquitto_rr", "-q", "1", "-t", below + topic, "-m", payload, "-e", below + "reply/test"}
	if correlation != "" {
		args = append(args, "-D", "publish", "correlation-data", correlation)
	}
	return b.run("", args...)
}

// subscribe returns the payloads of a topic, one on each line, from now on.
func (b *bridged) subscribe(topic string, flags ...string) *harness.Collector {
	b.T.Helper()
	var got harness.Collector
	args := slices.Concat([]string{"mosquitto_sub", "-q", "1", "-t", below + topic, "-t", "ready"}, flags, b.broker.Login)
	b.Net.Start(b.broker.Number, lab.Command{Name: "a subscriber", Args: args, Stdout: &got})
	b.run("", "mosquitto_pub", "-q", "1", "-r", "-t", "ready", "-m", "ready")
	b.awaitLine(&got, "ready")
	return &got
}

func (b *bridged) awaitLine(got *harness.Collector, words string) {
	b.T.Helper()
	lab.Eventually(b.T, "a client gets "+words, 60*time.Second*harness.Slowness, func() error {
		if !slices.ContainsFunc(got.Lines(), func(line string) bool { return strings.Contains(line, words) }) {
			return fmt.Errorf("it has %q", got.String())
		}
		return nil
	})
}

// awaitOnline returns the device that bridges.
func (b *bridged) awaitOnline(among []*harness.Agent) (bridging *harness.Agent) {
	b.T.Helper()
	lab.Eventually(b.T, "the bridge is online", 60*time.Second*harness.Slowness, func() error {
		for _, bridging = range among {
			if st, err := bridging.Status(); err == nil && st.Bridge != nil && st.Bridge.State == api.BridgeOnline {
				return nil
			}
		}
		return fmt.Errorf("on none of %d devices", len(among))
	})
	return bridging
}

// awaitTopics waits until the broker has this state of the bridge, and exactly these topics below kv/.
func (b *bridged) awaitTopics(state string, want map[string]string) {
	b.T.Helper()
	lab.Eventually(b.T, "the topics equal the keys", 60*time.Second*harness.Slowness, func() error {
		all := retained(b.broker)
		got := map[string]string{}
		for topic, value := range all {
			if key, ok := strings.CutPrefix(topic, below+"kv/"); ok {
				got[key] = value
			}
		}
		if all[below+"bridge"] != state || !maps.Equal(got, want) {
			return fmt.Errorf("the bridge is %q, with %d topics: %.500s", all[below+"bridge"], len(got), fmt.Sprint(got))
		}
		return nil
	})
}

func bridgeStatus(a *harness.Agent) api.Bridge {
	a.T.Helper()
	st, err := a.Status()
	if err != nil || st.Bridge == nil {
		a.T.Fatalf("the status has no bridge: %v", err)
	}
	return *st.Bridge
}

// changeAll sets each key to its value. It deletes the keys with the value "".
func changeAll(a *harness.Agent, keys map[string]string) {
	a.T.Helper()
	for some := range slices.Chunk(slices.Sorted(maps.Keys(keys)), 100) {
		var txn api.Txn
		for _, key := range some {
			op := api.Operation{Op: "put", Key: key, Bytes: api.BytesOf([]byte(keys[key]))}
			if keys[key] == "" {
				op = api.Operation{Op: "delete", Key: key}
			}
			txn.Then = append(txn.Then, op)
		}
		err := a.Client.Retry(a.T.Context(), client.Key{}, func(ctx context.Context, keyed *client.Client) error {
			_, err := keyed.Txn(ctx, txn)
			return err
		})
		if err != nil {
			a.T.Fatal(err)
		}
	}
}

// commandsOf reads the messages at the topic commands as docs/reference/program-rules.md tells a client to.
func commandsOf(t *testing.T, messages *harness.Collector) (values []string) {
	t.Helper()
	var last uint64
	for _, line := range messages.Lines() {
		if strings.TrimSpace(line) == "ready" { // it may come twice: as a new message, and as a retained one
			continue
		}
		var c api.BridgeCommand
		if err := json.Unmarshal([]byte(line), &c); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if c.Index <= last {
			continue
		}
		if c.Previous != last {
			t.Errorf("%s follows index %d", line, last)
		}
		last = c.Index
		values = append(values, *c.Value)
	}
	return values
}

// restartWithACL restarts the broker, and waits until it answers. It takes the user names without a password.
func (b *bridged) restartWithACL(acl string) {
	b.T.Helper()
	b.broker.Proc.Kill()
	b.broker.Write("acl", acl)
	b.broker.Write("conf", "user root\nlistener 1883\nallow_anonymous true\nacl_file "+b.broker.Path("acl")+"\n")
	b.broker.Start()
	b.awaitBroker()
}

func (b *bridged) awaitBroker() {
	b.T.Helper()
	lab.Eventually(b.T, "the broker answers", 30*time.Second*harness.Slowness, func() error {
		return exec.Command("ip", "netns", "exec", b.Net.Namespace(b.broker.Number), "mosquitto_pub", "-t", "anything", "-n").Run()
	})
}

// homeState is the topic of all states.
const homeState = "edgeraft/default/home/state"

// retained returns the retained messages of the broker by topic.
func retained(b *harness.Broker) map[string]string {
	b.T.Helper()
	// The client can deadlock if its second ends within a message (issue 3175 of Mosquitto). The caller asks again.
	ctx, cancel := context.WithTimeout(b.T.Context(), 10*time.Second)
	defer cancel()
	args := []string{"netns", "exec", b.Net.Namespace(b.Number), "mosquitto_sub", "-h", cmp.Or(b.Host, "127.0.0.1"), "-t", "#",
		"--retained-only", "-F", "%t %p", "-W", "1"}
	out, _ := exec.CommandContext(ctx, "ip", append(args, b.Login...)...).Output() // it ends with an error after the second
	all := map[string]string{}
	for line := range strings.Lines(string(out)) {
		topic, payload, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		all[topic] = payload
	}
	return all
}

// awaitHome waits until Home Assistant would show these states, by the ends of their keys.
func awaitHome(b *harness.Broker, want map[string]any) (all map[string]string) {
	b.T.Helper()
	lab.Eventually(b.T, fmt.Sprintf("the broker has %v", want), 60*time.Second*harness.Slowness, func() error {
		all = retained(b)
		var state map[string]any
		if err := json.Unmarshal([]byte(all[homeState]), &state); err != nil {
			return fmt.Errorf("%v: %w", all, err)
		}
		for key, value := range want {
			if state[key] != value {
				return fmt.Errorf("%s is %v: %v", key, state[key], state)
			}
		}
		// The state may arrive before the messages that describe its devices.
		for key := range state {
			device := key[:strings.LastIndex(key, "-")]
			if all["homeassistant/device/edgeraft-default/"+device+"/config"] == "" {
				return fmt.Errorf("%s is not described: %v", device, all)
			}
		}
		return nil
	})
	return all
}
