package programs

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var laxSeeds = flag.Uint64("lax-seeds", 1, "the number of seeds of TestBridgeAtALaxBroker")

func houseKeys(n int) map[string]string {
	keys := map[string]string{}
	for i := range n {
		keys[fmt.Sprint("house/", i)] = "old"
	}
	return keys
}

// awaitComparison waits until the bridge has compared all topics with the keys once more, and so has cleared a new one.
func (b *bridged) awaitComparison(cleared *harness.Collector) {
	b.T.Helper()
	before := len(cleared.Lines())
	b.publish("kv/stray/next", "x") // a listing would find a retained one, and rightly lead to the next listing
	lab.Eventually(b.T, "the bridge clears a topic", 60*time.Second*harness.Slowness, func() error {
		if got := cleared.Lines()[before:]; !slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, "0") }) {
			return fmt.Errorf("the lengths and payloads are %q", got)
		}
		return nil
	})
}

// mustBecomeQuiet checks that the bridge has kept its connection, and has no finding. It waits for a comparison that
// publishes no value and lists nothing.
func (b *bridged) mustBecomeQuiet(a *harness.Agent, proxy *laxProxy) laxCounts {
	b.T.Helper()
	cleared := b.subscribe("kv/stray/next", "-F", "%l %p")
	var before, after laxCounts
	for range 5 {
		before = proxy.counts()
		b.awaitComparison(cleared)
		b.awaitComparison(cleared)
		after = proxy.counts()
		if after == before {
			break
		}
	}
	if after != before || after.connections != 1 {
		b.T.Errorf("the bridge goes on from %+v to %+v", before, after)
	}
	if st, err := a.Status(); err != nil || st.Answer.NeedsPerson() {
		b.T.Errorf("%+v, %v", st.Findings, err)
	}
	return after
}

// HiveMQ and EMQX send the retained messages of a wildcard in batches, beside all other messages.
func TestBridgeTakesALateListing(t *testing.T) {
	t.Parallel()
	inBatches := func(size int, pause time.Duration) func(int) time.Duration {
		return func(n int) time.Duration { return time.Duration(n/size) * pause }
	}
	rows := []struct {
		name    string
		keys    int
		listing func(int) time.Duration
	}{
		{"3 keys, 20 ms late", 3, func(int) time.Duration { return 20 * time.Millisecond }},
		{"100 keys, no delay", 100, nil},
		{"100 keys, 16 every 2 ms", 100, inBatches(16, 2*time.Millisecond)},
		{"1,100 keys, one every ms", 1100, inBatches(1, time.Millisecond)},
		{"1,100 keys, 1,000 every second", 1100, inBatches(1000, time.Second)},
	}
	b := newBridged(t, 1)
	proxy := b.behindProxy()
	a := b.start()
	for _, row := range rows {
		keys := houseKeys(row.keys)
		changeAll(a, keys)
		b.awaitTopics("online", keys)
		a.Proc.Kill()
		proxy.take(freedoms{listing: row.listing})
		a.Start()
		b.awaitOnline(b.Agents)
		seen := b.mustBecomeQuiet(a, proxy)
		t.Logf("%s: %+v", row.name, seen)
		if seen.values > row.keys {
			t.Fatalf("%s: a key was published more than once", row.name)
		}
	}
}

func TestBridgeAtALaxBroker(t *testing.T) {
	t.Parallel()
	for seed := range *laxSeeds {
		t.Run(fmt.Sprint("seed ", seed+1), func(t *testing.T) {
			t.Parallel()
			b := newBridged(t, 1)
			proxy := b.behindProxy()
			a := b.start()
			keys := houseKeys(40)
			changeAll(a, keys)
			b.awaitTopics("online", keys)
			commands := b.subscribe("commands")
			a.Proc.Kill()
			b.publish("kv/stray/deleted", "old", "-r")
			b.publish("kv/house/1", "false", "-r")
			b.publish("kv/house/2", "", "-r")

			proxy.take(freedoms{seed: seed + 1})
			a.Start()
			for _, value := range []string{"new", "", "old"} { // while the listings are under way
				changeAll(a, map[string]string{"house/3": value, "house/4": value, "house/5": value})
			}
			b.awaitOnline(b.Agents)
			want := []string{"one", "two", "three"}
			for _, value := range want {
				b.ask("propose", value, value)
				b.ask("set/house/pump", value, value)
				keys["house/pump"] = value
			}
			b.awaitLine(commands, "three")
			if got := commandsOf(t, commands); !slices.Equal(got, want) {
				t.Errorf("the commands are %q", got)
			}
			if seen := b.mustBecomeQuiet(a, proxy); seen.unaskedAcks != 1 {
				t.Errorf("the message without a subscription has no PUBACK: %+v", seen)
			}
			b.awaitTopics("online", keys)
		})
	}
}

// A broker may publish the will of a connection after the next one has said "online".
func TestBridgeCorrectsALateWill(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	b.start()
	state := b.subscribe("bridge")
	const wills = 20 // more than the refresh of the state corrects in the time
	sent := 0
	lab.Eventually(t, "each will is corrected", 60*time.Second*harness.Slowness, func() error {
		if strings.Count(state.String(), "offline\nonline") < sent {
			return fmt.Errorf("the states are %q", state.String())
		}
		if sent == wills {
			return nil
		}
		b.publish("bridge", "offline", "-r")
		sent++
		return fmt.Errorf("%d are sent", sent)
	})
}

func TestBridgeReportsALowerQoS(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	b.behindProxy().take(freedoms{onlyQoS0: true})
	a := b.start()
	a.AwaitFinding("bridge_failed", "only at QoS 0")
	b.ask("set/house/pump", "ON", "")
	b.awaitTopics("online", map[string]string{"house/pump": "ON"})
}

const ejabberdSettings = `
hosts: [localhost]
loglevel: warning
acme: {auto: false}
auth_method: [anonymous]
anonymous_protocol: login_anon
listen: [{port: 1883, module: mod_mqtt}]
modules: {mod_mqtt: {}}
`

// startEjabberd runs the MQTT broker of ejabberd in place of Mosquitto. It takes any user with any password.
func (b *bridged) startEjabberd() {
	b.T.Helper()
	lab.NeedCommand(b.T, "ejabberdctl", "ejabberd")
	installed, _ := filepath.Glob("/usr/lib/*/ejabberd-*") // the pattern is valid
	if len(installed) == 0 {
		b.T.Fatal("the package ejabberd has no folder below /usr/lib")
	}
	b.broker.Write("ejabberd.yml", ejabberdSettings)
	b.broker.Login = []string{"-u", "client", "-P", "any"}
	b.broker.Proc = b.Net.Start(b.broker.Number, lab.Command{
		Name: "ejabberd",
		Args: []string{
			"erl", "+S", "1", "+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", // no thread spins on a busy machine
			"-noinput", "-mnesia", "dir", fmt.Sprintf("%q", b.broker.Path("db")), "-s", "ejabberd",
		},
		Env: []string{
			"HOME=" + b.broker.Dir, "ERL_LIBS=" + filepath.Dir(installed[0]), "ERL_CRASH_DUMP_BYTES=0",
			"EJABBERD_CONFIG_PATH=" + b.broker.Path("ejabberd.yml"), "EJABBERD_LOG_PATH=" + b.broker.Path("log"),
		},
	})
	try := append([]string{"netns", "exec", b.Net.Namespace(b.broker.Number), "mosquitto_pub", "-t", "anything", "-n"}, b.broker.Login...)
	lab.Eventually(b.T, "ejabberd answers", 3*time.Minute*harness.Slowness, func() error { return exec.Command("ip", try...).Run() })
}

// Raft, Home Assistant and the bridge use a broker that shares no code with Mosquitto, through a failover.
func TestBridgeAtEjabberd(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 3)
	b.startEjabberd()
	b.broker.Write("password", "any")
	for _, a := range b.Agents {
		a.Env = append(a.Env, b.broker.Settings("mqtt")...)
		a.Env = append(a.Env, "EDGERAFT_MQTT_USER=edgeraft", "EDGERAFT_MQTT_PASSWORD_FILE="+b.broker.Path("password"),
			"EDGERAFT_HOME_ASSISTANT=mqtt://"+b.Net.Addr(b.broker.Number))
	}
	harness.FormOf(t, b.Agents...)
	first := b.awaitOnline(b.Agents)
	commands := b.subscribe("commands")
	keys := houseKeys(100)
	changeAll(first, keys)
	b.ask("propose", "before", "1")
	b.awaitTopics("online", keys)
	awaitHome(b.broker, map[string]any{"cluster-problem": "OFF"})

	first.Proc.Kill()
	b.publish("kv/stray/deleted", "old", "-r")
	b.publish("set/house/pump", "in the gap")
	keys["house/pump"] = "in the gap"
	second := b.awaitOnline(b.Others(first))
	b.ask("delete/house/1", "x", "2")
	delete(keys, "house/1")
	b.ask("propose", "after", "3")
	b.awaitLine(commands, "after")
	if got := commandsOf(t, commands); !slices.Equal(got, []string{"before", "after"}) {
		t.Errorf("the commands are %q", got)
	}
	b.awaitTopics("online", keys)
	if got := bridgeStatus(second); got.Requests != 3 || len(got.Refused) > 0 {
		t.Errorf("after three requests: %+v", got)
	}
}
