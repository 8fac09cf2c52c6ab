package programs

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// redJS is where scripts/test-deps.sh installs Node-RED.
const redJS = "/opt/edgeraft-tests/node-red/node_modules/node-red/red.js"

// startNodeRED runs the flow of docs/programs/bridge.md, and returns its output.
func (b *bridged) startNodeRED() *harness.Collector {
	b.T.Helper()
	if _, err := os.Stat(redJS); err != nil {
		testenv.Skip(b.T, "Node-RED is not installed; run scripts/test-deps.sh")
	}
	b.broker.Write("flows.json", b.fromPage("json", 0))
	var out harness.Collector
	b.Net.Start(b.broker.Number, lab.Command{Name: "Node-RED", Args: []string{"node", redJS, "--userDir", b.broker.Dir, "flows.json"}, Stdout: &out})
	// Node-RED reads thousands of files at its start, which can take over a minute beside the other tests.
	lab.Eventually(b.T, "Node-RED starts", 5*time.Minute*harness.Slowness, func() error { return harness.Lacking(out.String(), "Started flows") })
	b.awaitLine(&out, "Connected to broker")
	return &out
}

// Node-RED sets and follows a key through a power cut of the bridging device. A request to the dead
// bridge takes effect, and no command is missing.
func TestBridgeOutlivesItsDevice(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 3)
	first := b.start()
	nodeRED := b.startNodeRED()
	commands := b.subscribe("commands")
	b.run("", "curl", "-fsS", "-d", "pump=before", "localhost:1880/pump")
	b.awaitLine(nodeRED, "[debug:pump] before")
	for _, bad := range [][]string{{"-d", "pmup=ON"}, {"-d", "pump="}, {"-H", "Content-Type: application/json", "-d", `{"pump":true}`}} {
		curl := []string{"curl", "-sS", "-o", os.DevNull, "-w", "%{http_code}", "localhost:1880/pump"}
		if code := b.run("", append(curl, bad...)...); code != "400" {
			t.Fatalf("the flow answers %q with %s, want 400", bad, code)
		}
	}
	b.ask("propose", "before", "1") // without a key, the next bridge may repeat it

	// The first command is committed, and cannot reach the broker.
	rest := b.Others(first)
	b.broker.Proc.Pause()
	rest[0].Must("propose", "unpublished 1")
	rest[0].Must("propose", "unpublished 2")
	b.Net.Unplug(first.Number, true)
	first.Proc.Kill()
	b.broker.Proc.Resume()
	b.run("", "curl", "-fsS", "-d", "pump=in the gap", "localhost:1880/pump")
	b.awaitLine(nodeRED, "[debug:pump] in the gap")
	second := b.awaitOnline(rest)
	second.Must("put", "house/pump", "after")
	b.awaitLine(nodeRED, "[debug:pump] after")
	b.ask("propose", "after", "")
	b.awaitLine(commands, `"after"`)
	if got, want := commandsOf(t, commands), []string{"before", "unpublished 1", "unpublished 2", "after"}; !slices.Equal(got, want) {
		t.Errorf("the commands are %q, want %q", got, want)
	}

	for _, a := range rest {
		if a != second {
			a.Proc.Kill()
		}
	}
	b.awaitTopics("offline", map[string]string{"house/pump": "after"})
}

// The broker comes back empty, and then from an old file, as after a failover with its data.
func TestBridgeRepairsTheTopics(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	harness.AppendTo(t, b.broker.Path("conf"), "max_queued_messages 5000\npersistence true\npersistence_location "+b.broker.Dir+"/\n")
	a := b.start()
	keys := map[string]string{}
	for i := range 3000 {
		keys[fmt.Sprint("house/", i)] = "old"
	}
	changeAll(a, keys)
	b.awaitTopics("online", keys)
	b.broker.Proc.Kill()
	b.broker.Start()
	b.awaitTopics("online", keys)

	b.broker.Proc.Terminate(30 * time.Second) // it saves its file
	b.broker.Start()
	for i := range 1500 {
		keys[fmt.Sprint("house/", 2*i)] = ""
	}
	keys["house/1"] = "new"
	keys["house/added"] = "new"
	changeAll(a, keys)
	maps.DeleteFunc(keys, func(_, value string) bool { return value == "" })
	b.awaitTopics("online", keys)
	b.broker.Proc.Kill()
	b.broker.Start()
	b.awaitTopics("online", keys)

	b.publish("kv/house/1", "false", "-r")
	b.publish("kv/house/3", "", "-r")
	b.publish("kv/no/key", "false", "-r")
	b.awaitTopics("online", keys)
}

// The broker runs under a lock with a virtual IP, and loses its power together with the bridge.
func TestBridgeFollowsItsBroker(t *testing.T) {
	t.Parallel()
	const address = "10.77.0.50"
	b := newBridged(t, 3, "EDGERAFT_BRIDGE_BROKER=mqtt://"+address)
	b.broker.Host = address
	harness.FormOf(t, b.Agents...)
	leader := b.AwaitLeader(b.Agents)
	runBroker := func(a *harness.Agent) *lab.Process {
		args := a.CommandLine("lock", "--ip", address+"/24", "mosquitto", "--", "mosquitto", "-c", b.broker.Path("conf"))
		return b.Net.Start(a.Number, lab.Command{Name: "the broker on " + a.Name(), Args: args, Env: a.Env})
	}
	first := runBroker(leader)
	changeAll(leader, map[string]string{"house/pump": "ON", "house/lamp": "ON"})
	b.awaitTopics("online", map[string]string{"house/pump": "ON", "house/lamp": "ON"})
	rest := b.Others(leader)
	runBroker(rest[0])
	b.Net.Unplug(leader.Number, true)
	first.Kill()
	leader.Proc.Kill()
	changeAll(rest[1], map[string]string{"house/pump": "OFF", "house/lamp": ""})
	b.awaitTopics("online", map[string]string{"house/pump": "OFF"})
	b.publish("set/house/lamp", "again", "-h", address)
	b.awaitTopics("online", map[string]string{"house/pump": "OFF", "house/lamp": "again"})
}

// The leader and one follower lose the way to the broker, and keep that to the other devices.
func TestBridgeMovesToADeviceThatReachesTheBroker(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 3)
	first := b.start()
	rest := b.Others(first)
	for _, a := range []*harness.Agent{rest[0], first} {
		b.run("", "ip", "route", "add", "blackhole", b.Net.Addr(a.Number))
	}
	first.Must("put", "house/pump", "ON")
	b.awaitOnline(rest[1:])
	b.awaitTopics("online", map[string]string{"house/pump": "ON"})
}

// Mosquitto reloads its access control list, and silently ends the delivery for the second prefix.
func TestBridgeReportsALaterRefusal(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1, "EDGERAFT_BRIDGE_WRITE=house/,garden/")
	b.broker.Write("acl", "topic readwrite #\n")
	harness.AppendTo(t, b.broker.Path("conf"), "acl_file "+b.broker.Path("acl")+"\n")
	a := b.start()
	acl := "topic write #\n"
	for _, readable := range []string{"bridge/#", "kv/#", "set/house/#", "delete/#", "propose"} {
		acl += "topic read " + below + readable + "\n"
	}
	b.broker.Write("acl", acl)
	if err := syscall.Kill(b.broker.Proc.PID(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	b.awaitTopics("offline", nil)
	a.AwaitFinding("bridge_failed", "read edgeraft/default/set/garden/")
}

func TestBridgeReportsRefusals(t *testing.T) {
	t.Parallel()
	const others = "topic readwrite edgeraft/default/bridge/#\ntopic readwrite edgeraft/default/delete/#\ntopic readwrite edgeraft/default/propose\n"
	for name, c := range map[string]struct{ acl, conf, want string }{
		"publishing keys":  {acl: "topic read edgeraft/default/kv/#\ntopic readwrite edgeraft/default/set/#\n", want: "to publish to edgeraft/default/kv/house/pump: not authorized"},
		"reading keys":     {acl: "topic write edgeraft/default/kv/#\ntopic readwrite edgeraft/default/set/#\n", want: "read edgeraft/default/kv/#: the broker delivers nothing"},
		"reading requests": {acl: "topic readwrite edgeraft/default/kv/#\ntopic write edgeraft/default/set/#\n", want: "read edgeraft/default/set/house/: the broker delivers nothing"},
		"logins":           {conf: "allow_anonymous false\n", want: "refuses the connection"},
		"retained":         {conf: "retain_available false\n", want: "does not retain"},
		"large packets":    {conf: "max_packet_size 1000\n", want: "too large"},
		"large messages":   {conf: "message_size_limit 1000\n", want: "too large"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBridged(t, 1)
			a := b.Agents[0]
			harness.FormOf(t, a)
			value := strings.Repeat("x", 2000)
			a.Must("put", "house/pump", value)
			if c.acl != "" {
				b.broker.Write("acl", others+c.acl)
				c.conf = "acl_file " + b.broker.Path("acl") + "\n"
			}
			harness.AppendTo(t, b.broker.Path("conf"), c.conf)
			b.broker.Start()
			a.AwaitFinding("bridge_failed", c.want)

			b.restartWithACL("topic readwrite #\n")
			b.awaitTopics("online", map[string]string{"house/pump": value})
			if st, err := a.Status(); err != nil || st.Answer.NeedsPerson() {
				t.Errorf("after the repair: %+v, %v", st.Findings, err)
			}
		})
	}
}

// The broker has the topic of a deleted key, and hides it. No key is left below that prefix to show that.
func TestBridgeReportsAHiddenPrefixWithoutKeys(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string]map[string]string{"no key": {}, "a key elsewhere": {"house/pump": "ON"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBridged(t, 1)
			acl := "topic write #\n"
			for _, readable := range []string{"bridge/#", "kv/house/#", "set/#", "delete/#", "propose"} {
				acl += "topic read " + below + readable + "\n"
			}
			b.broker.Write("acl", acl)
			harness.AppendTo(t, b.broker.Path("conf"), "acl_file "+b.broker.Path("acl")+"\n")
			a := b.Agents[0]
			harness.FormOf(t, a)
			for key, value := range keys {
				a.Must("put", key, value)
			}
			b.broker.Start()
			b.awaitBroker()
			b.publish("kv/sensors/t", "1", "-r")
			a.AwaitFinding("bridge_failed", "read edgeraft/default/kv/sensors/")

			b.broker.Write("acl", "topic readwrite #\n")
			if err := syscall.Kill(b.broker.Proc.PID(), syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
			b.awaitTopics("online", keys)
		})
	}
}

// The probe of a prefix without keys must not leave the bridge hearing its own values, and correcting them.
func TestBridgePublishesAProbedKeyOnce(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1, "EDGERAFT_BRIDGE_READ=house/pump,house/lamp")
	a := b.start()
	got := b.subscribe("kv/house/#")
	a.Must("put", "house/pump", "ON")
	b.awaitLine(got, "ON")
	b.publish("kv/house/lamp", "false", "-r") // its repair comes after a comparison of all keys
	b.awaitTopics("online", map[string]string{"house/pump": "ON"})
	a.Must("put", "house/lamp", "last")
	b.awaitLine(got, "last")
	if strings.Count(got.String(), "ON") != 1 {
		t.Errorf("a client has got %q", got.String())
	}
}

// A broker that is away for a moment is no finding, but a mistyped URL must not look like a slow start.
func TestOfflineBridgeSaysWhy(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	a := b.Agents[0]
	harness.FormOf(t, a)
	lab.Eventually(t, "status gives the reason", 60*time.Second*harness.Slowness, func() error {
		if reason := bridgeStatus(a).Error; !strings.Contains(reason, "connection refused") {
			return fmt.Errorf("it gives %q", reason)
		}
		return nil
	})
	b.broker.Start()
	b.awaitOnline(b.Agents)
	if reason := bridgeStatus(a).Error; reason != "" {
		t.Errorf("the online bridge says %q", reason)
	}
}

func TestBridgeReportsALostCommand(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	harness.AppendTo(t, b.broker.Path("conf"), "max_packet_size 1000\n")
	a := b.start()
	a.Must("propose", strings.Repeat("x", 2000))
	a.AwaitFinding("bridge_failed", "did not get the command", "too large")
}

// Mosquitto drops retained messages that do not fit into the socket and its queue.
func TestBridgeReportsAPartialListing(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	harness.AppendTo(t, b.broker.Path("conf"), "max_queued_messages 10\n")
	a := b.Agents[0]
	harness.FormOf(t, a)
	for i := range 100 {
		changeAll(a, map[string]string{fmt.Sprint("house/", i): strings.Repeat("x", 60_000)})
	}
	b.Net.Limit(a.Number, 40)
	b.broker.Start()
	a.AwaitFinding("bridge_failed", "max_queued_messages")
}

// The broker has the topics of keys that were deleted in a gap, and lists only a few at a time.
func TestBridgeClearsMoreThanOneListing(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	harness.AppendTo(t, b.broker.Path("conf"), "max_queued_messages 10\n")
	b.broker.Start()
	b.awaitBroker()
	for i := range 50 {
		b.publish(fmt.Sprint("kv/house/", i), strings.Repeat("x", 60_000), "-r")
	}
	b.Net.Limit(b.Agents[0].Number, 40)
	harness.FormOf(t, b.Agents[0])
	b.awaitTopics("online", map[string]string{})
}

func TestBridgeSettingsDiffer(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 3)
	b.Agents[1].Env = append(b.Agents[1].Env, "EDGERAFT_BRIDGE_BROKER=mqtt://"+b.Net.Addr(b.broker.Number)+":1884")
	b.Agents[2].Env = append(b.Agents[2].Env, "EDGERAFT_BRIDGE_WRITE=sensors/")
	b.start()
	b.Agents[1].AwaitFinding("bridge_differs", b.Agents[0].Name(), b.Agents[1].Name(), b.Agents[2].Name())
}

// A second cluster with the default name must not clear the topics of the first one, or take its requests.
func TestBridgeYieldsToAnotherCluster(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 2)
	first, second := b.Agents[0], b.Agents[1]
	b.broker.Start()
	harness.FormOf(t, first)
	first.Must("put", "house/pump", "ON")
	b.awaitTopics("online", map[string]string{"house/pump": "ON"})
	state := b.subscribe("bridge")
	harness.FormOf(t, second)
	second.AwaitFinding("bridge_failed", "another cluster")
	b.ask("set/house/lamp", "ON", "")
	b.awaitTopics("online", map[string]string{"house/pump": "ON", "house/lamp": "ON"})
	if got := bridgeStatus(second).Requests; got != 0 || strings.Contains(state.String(), "offline") {
		t.Errorf("the second cluster got %d requests, and the bridge was %q", got, state.String())
	}
}
