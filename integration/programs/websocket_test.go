package programs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
)

// Raft goes through wss:// at port 443, and the bridge through ws://.
func TestWebSocket(t *testing.T) {
	t.Parallel()
	b := newBridged(t, 3)
	b.broker.Certify()
	harness.AppendTo(t, b.broker.Path("conf"), fmt.Sprintf("listener 80\nprotocol websockets\nlistener 443\nprotocol websockets\ncertfile %s\nkeyfile %s\n",
		b.broker.Path("broker.pem"), b.broker.Path("broker.key")))
	host := b.Net.Addr(b.broker.Number)
	for _, a := range b.Agents {
		a.Env = append(a.Env, "EDGERAFT_TRANSPORTS=mqtt", "EDGERAFT_MQTT_BROKERS=wss://"+host, "EDGERAFT_MQTT_CA_FILE="+b.broker.Path("ca.pem"),
			"EDGERAFT_BRIDGE_BROKER=ws://"+host+"/any/path")
	}
	leader := b.start()
	large := strings.Repeat("x", 60_000)
	b.ask("set/house/large", large, "")
	leader.Proc.Kill()
	rest := b.Others(leader)
	b.awaitOnline(rest)
	b.ask("set/house/pump", "ON", "")
	b.awaitTopics("online", map[string]string{"house/large": large, "house/pump": "ON"})
	for _, a := range rest {
		if got := a.Must("get", "house/large"); got != large {
			t.Errorf("%s has %d bytes", a.Name(), len(got))
		}
	}
}
