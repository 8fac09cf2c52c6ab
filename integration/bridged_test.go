package integration

import (
	"context"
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
	"github.com/edgeraft/edgeraft/integration/lab"
)

// below is the beginning of the topics of the cluster.
const below = "edgeraft/default/"

// bridged is a cluster with a bridge, and its broker on one more device. The clients run there, too.
type bridged struct {
	*cluster
	broker *broker
}

// newBridged prepares the devices with the settings of docs/programs/bridge.md, and with commands.
func newBridged(t *testing.T, devices int, settings ...string) *bridged {
	t.Helper()
	lab.NeedCommand(t, "mosquitto_sub", "mosquitto-clients")
	net := lab.New(t, devices+1)
	b := &bridged{&cluster{t: t, net: net}, newBroker(t, net, devices+1, false)}
	for i := range devices {
		a := newAgent(t, net, i+1, append([]string{"EDGERAFT_BRIDGE_PROPOSE=true"}, settings...)...)
		appendTo(t, a.dir+"/edgeraft.toml", b.fromPage("toml", 0))
		b.agents = append(b.agents, a)
	}
	detectRaces(b.agents...)
	return b
}

// start starts the broker and the cluster, and returns the device that bridges.
func (b *bridged) start() *agent {
	b.t.Helper()
	b.broker.start()
	formOf(b.t, b.agents...)
	return b.awaitOnline(b.agents)
}

func appendTo(t testing.TB, path, text string) {
	t.Helper()
	old, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, append(old, text...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// fromPage returns the nth block of a language in docs/programs/bridge.md, with the address of the broker.
func (b *bridged) fromPage(language string, n int) string {
	b.t.Helper()
	page, err := os.ReadFile("../docs/programs/bridge.md")
	if err != nil {
		b.t.Fatal(err)
	}
	var blocks []string
	for i, part := range strings.Split(string(page), "```") {
		if text, ok := strings.CutPrefix(part, language+"\n"); ok && i%2 == 1 {
			blocks = append(blocks, text)
		}
	}
	if n >= len(blocks) {
		b.t.Fatalf("docs/programs/bridge.md has %d blocks of %q", len(blocks), language)
	}
	return strings.ReplaceAll(blocks[n], "192.168.1.11", b.net.Addr(b.broker.i))
}

// run runs a client beside the broker, and returns its output.
func (b *bridged) run(stdin string, args ...string) string {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute*slowness)
	defer cancel()
	if strings.HasPrefix(args[0], "mosquitto_") {
		args = append(args, b.broker.login...)
	}
	cmd := exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", b.net.Namespace(b.broker.i)}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.t.Fatalf("%.200q: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// publish publishes with MQTT 3.1.1 at QoS 1.
func (b *bridged) publish(topic, payload string, flags ...string) {
	b.t.Helper()
	b.run("", append([]string{"mosquitto_pub", "-V", "311", "-q", "1", "-t", below + topic, "-m", payload}, flags...)...)
}

// ask sends a request with MQTT 5, and returns the response. The correlation data may be "".
func (b *bridged) ask(topic, payload, correlation string) string {
	b.t.Helper()
	args := []string{"mosquitto_rr", "-q", "1", "-t", below + topic, "-m", payload, "-e", "replies/test"}
	if correlation != "" {
		args = append(args, "-D", "publish", "correlation-data", correlation)
	}
	return b.run("", args...)
}

// subscribe returns the payloads of a topic, one on each line, from now on.
func (b *bridged) subscribe(topic string, flags ...string) *collector {
	b.t.Helper()
	var got collector
	args := slices.Concat([]string{"mosquitto_sub", "-q", "1", "-t", below + topic, "-t", "ready"}, flags, b.broker.login)
	b.net.Start(b.broker.i, lab.Command{Name: "a subscriber", Args: args, Stdout: &got})
	b.run("", "mosquitto_pub", "-q", "1", "-r", "-t", "ready", "-m", "ready")
	b.awaitLine(&got, "ready")
	return &got
}

func (b *bridged) awaitLine(got *collector, words string) {
	b.t.Helper()
	lab.Eventually(b.t, "a client gets "+words, 60*time.Second*slowness, func() error {
		if !slices.ContainsFunc(got.lines(), func(line string) bool { return strings.Contains(line, words) }) {
			return fmt.Errorf("it has %q", got.String())
		}
		return nil
	})
}

// awaitOnline returns the device that bridges.
func (b *bridged) awaitOnline(among []*agent) (bridging *agent) {
	b.t.Helper()
	lab.Eventually(b.t, "the bridge is online", 60*time.Second*slowness, func() error {
		for _, bridging = range among {
			if st, err := bridging.status(); err == nil && st.Bridge != nil && st.Bridge.State == api.BridgeOnline {
				return nil
			}
		}
		return fmt.Errorf("on none of %d devices", len(among))
	})
	return bridging
}

// awaitTopics waits until the broker has this state of the bridge, and exactly these topics below kv/.
func (b *bridged) awaitTopics(state string, want map[string]string) {
	b.t.Helper()
	lab.Eventually(b.t, "the topics equal the keys", 60*time.Second*slowness, func() error {
		all := b.broker.retained()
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

func (a *agent) bridgeStatus() api.Bridge {
	a.t.Helper()
	st, err := a.status()
	if err != nil || st.Bridge == nil {
		a.t.Fatalf("the status has no bridge: %v", err)
	}
	return *st.Bridge
}

// changeAll sets each key to its value. It deletes the keys with the value "".
func (a *agent) changeAll(keys map[string]string) {
	a.t.Helper()
	for some := range slices.Chunk(slices.Sorted(maps.Keys(keys)), 100) {
		var txn api.Txn
		for _, key := range some {
			op := api.Operation{Op: "put", Key: key, Bytes: api.BytesOf([]byte(keys[key]))}
			if keys[key] == "" {
				op = api.Operation{Op: "delete", Key: key}
			}
			txn.Then = append(txn.Then, op)
		}
		err := a.client.Retry(a.t.Context(), client.Key{}, func(ctx context.Context, keyed *client.Client) error {
			_, err := keyed.Txn(ctx, txn)
			return err
		})
		if err != nil {
			a.t.Fatal(err)
		}
	}
}
