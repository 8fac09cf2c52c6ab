package programs

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestBridgeSharesOnlyItsPrefixes(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1, "EDGERAFT_BRIDGE_READ=house/,sensors/,e,.", "EDGERAFT_BRIDGE_WRITE=house/,e,.")
	a := b.start()
	deep := "house" + strings.Repeat("/", 250)
	changeAll(a, map[string]string{
		"sensors/door": "open", "secret": "1", "edgeraft/demoted/x": "1", ".edgeraft/x": "1",
		"house/a+b #1 50%\n\uFFFE": "odd", deep: "deep",
	})
	b.publish("set/house/%23", "hash")
	a.Must("put", "--ttl", "1ms", "house/brief", "1")
	b.awaitTopics("online", map[string]string{
		"sensors/door": "open", "house/%23": "hash",
		"house" + strings.Repeat("/", 100) + strings.Repeat("%2F", 150): "deep",
		"house/a%2Bb": "%231 50%25%0A%EF%BF%BE odd", // retained splits at the first space
	})
	if got := a.Must("get", "house/#"); got != "hash" {
		t.Errorf("house/# is %q", got)
	}
	for topic, code := range map[string]string{
		"set/sensors/door": api.CodeForbidden, "delete/secret": api.CodeForbidden, "set/edgeraft/open": api.CodeForbidden,
		"set/edgeraft%2Fopen": api.CodeForbidden, "delete/.edgeraft/x": api.CodeForbidden, "set/house/50%": api.CodeBadRequest,
		"set/house/%00": api.CodeBadRequest, "set": api.CodeBadRequest, "delete/house/absent": api.CodeNotFound,
	} {
		if got := b.ask(topic, "x", ""); !strings.Contains(got, `"code":"`+code+`"`) {
			t.Errorf("%s: %s, want %s", topic, got, code)
		}
	}
	a.AwaitFinding("bridge_refused")
	if got := a.Must("status"); !strings.Contains(got, "Bridge: online") {
		t.Errorf("the status is %s", got)
	}
}

func TestBridgeRequestsTakeEffectOnce(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	a := b.start()
	first := b.ask("set/house/pump", "ON", "one")
	a.Must("put", "house/pump", "later")
	if again := b.ask("set/house/pump", "ON", "one"); again != first || !strings.HasPrefix(first, `{"index":`) {
		t.Errorf("the responses are %s and %s", first, again)
	}
	if got := b.ask("set/house/pump", "OFF", "one"); !strings.Contains(got, api.CodeKeyReused) {
		t.Errorf("another value with the same correlation data: %s", got)
	}

	// Another client counts its requests from the same number.
	b.run("", "mosquitto_rr", "-q", "1", "-t", below+"set/house/pump", "-m", "ON", "-e", below+"reply/other", "-D", "publish", "correlation-data", "one")
	if got := a.Must("get", "house/pump"); got != "ON" {
		t.Errorf("after the request of another client, the key is %q", got)
	}
	a.Must("put", "house/pump", "later")

	b.publish("set/house/valve", "retained", "-r")
	b.publish("delete/house/lamp", "retained", "-r")
	b.awaitTopics("online", map[string]string{"house/pump": "later", "house/valve": "retained"})
	want := map[string]string{"house/pump": "later", "house/valve": "later", "house/lamp": "later"}
	changeAll(a, want)
	a.Proc.Kill()
	a.Start()
	b.awaitOnline(b.Agents)
	b.publish("set/house/valve", "", "-r") // clears the retained requests
	b.publish("delete/house/lamp", "", "-r")
	b.ask("propose", "after all of them", "")
	b.awaitTopics("online", want)
	if got := bridgeStatus(a).Requests; got != 1 {
		t.Errorf("%d requests since the restart", got)
	}
}

func TestBridgeCountsFloodsAndLargeMessages(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	a := b.start()
	const limit = 64 << 10
	for _, size := range []int{limit, limit + 1, 5 << 20} {
		b.run(strings.Repeat("x", size), "mosquitto_pub", "-q", "1", "-t", below+"set/house/large", "-s")
	}
	b.ask("propose", "after the large ones", "")
	if got := a.Must("get", "house/large"); got != strings.Repeat("x", limit) {
		t.Errorf("the value has %d bytes: %.10s", len(got), got)
	}
	if got := bridgeStatus(a).Refused; got[api.CodeTooLarge] != 2 {
		t.Errorf("the bridge has refused %v", got)
	}

	// Properties of any length cost neither the payload nor the connection.
	padding := slices.Repeat([]string{"-D", "publish", "user-property", "pad", strings.Repeat("p", 50_000)}, 3)
	value := strings.Repeat("y", limit)
	b.publish("kv/house/large", "false", append([]string{"-V", "5", "-r"}, padding...)...)
	request := []string{"mosquitto_rr", "-q", "1", "-t", below + "set/house/padded", "-m", value, "-e", below + "reply/test"}
	if got := b.run("", append(request, padding...)...); !strings.HasPrefix(got, `{"index":`) {
		t.Errorf("the response is %s", got)
	}
	b.awaitTopics("online", map[string]string{"house/large": strings.Repeat("x", limit), "house/padded": value})

	const flood = 20_000
	b.run(strings.Repeat("x\n", flood), "mosquitto_pub", "-t", below+"set/house/flood", "-l")
	lab.Eventually(t, "the flood is counted", 60*time.Second*harness.Slowness, func() error {
		if now := bridgeStatus(a); now.Refused[api.CodeTooMany] < 500 { // the broker drops some, too
			return fmt.Errorf("%+v", now)
		}
		return nil
	})
	a.AwaitFinding("bridge_overloaded")
	lab.Eventually(t, "the bridge takes requests again", 60*time.Second*harness.Slowness, func() error {
		b.publish("set/house/flood", "over")
		if got := a.Must("get", "house/flood"); got != "over" {
			return fmt.Errorf("the key is %q", got)
		}
		return nil
	})
}

// Requests at QoS 1 are not refused for their rate. Each one gets its acknowledgement, also if Mosquitto
// 2.0.11 sends more than the bridge has room for.
func TestBridgeDelaysABurst(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1)
	harness.AppendTo(t, b.broker.Path("conf"), "max_queued_messages 10000\nlog_type debug\nlog_dest file "+b.broker.Path("log")+"\n")
	a := b.start()
	var sent uint64
	burst := func(requests int) {
		b.run(strings.Repeat("x\n", requests), "mosquitto_pub", "-q", "1", "-t", below+"set/house/burst", "-l")
		sent += uint64(requests)
		lab.Eventually(t, "all requests are acknowledged", 3*time.Minute*harness.Slowness, func() error {
			log, err := os.ReadFile(b.broker.Path("log"))
			delivered := len(toBridge.FindAll(log, -1))
			acknowledged := bytes.Count(log, []byte("Received PUBACK from edgeraft-bridge"))
			if now := bridgeStatus(a); now.Requests != sent || acknowledged != delivered {
				return fmt.Errorf("%d of %d; %+v", acknowledged, delivered, now)
			}
			return err
		})
	}
	burst(900)
	burst(900)
	if got := bridgeStatus(a); len(got.Refused) > 0 {
		t.Errorf("after %d requests: %+v", sent, got)
	}
	burst(1500)
}

// toBridge matches a request at QoS 1 in the log of Mosquitto.
var toBridge = regexp.MustCompile(`Sending PUBLISH to edgeraft-bridge\S+ \(d0, q1`)

// The commands of docs/programs/bridge.md, and its access control list.
func TestBridgePage(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 1, "EDGERAFT_BRIDGE_USER=edgeraft")
	a := b.start()
	var shown harness.Collector
	b.Net.Start(b.broker.Number, lab.Command{Name: "the first example", Args: []string{"sh", "-c", b.fromPage("sh", 0) + "wait"}, Stdout: &shown})
	b.awaitLine(&shown, below+"kv/house/pump ON")
	if got := b.run("", "sh", "-c", b.fromPage("sh", 1)); !strings.HasPrefix(got, `{"index":`) {
		t.Errorf("the response is %s", got)
	}
	b.awaitLine(&shown, below+"kv/house/pump OFF")

	b.restartWithACL(b.fromPage("", 0))
	got := b.run("", "mosquitto_sub", "-u", "pump", "-t", below+"kv/house/pump", "-C", "1")
	b.awaitOnline(b.Agents)
	b.run("", "mosquitto_rr", "-u", "pump", "-t", below+"set/house/pump", "-m", "allowed", "-e", below+"reply/pump")
	if now := a.Must("get", "house/pump"); got != "OFF" || now != "allowed" {
		t.Errorf("the user pump has read %q and set %q", got, now)
	}
}
