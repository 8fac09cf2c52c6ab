package mqttcomms

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	library "github.com/eclipse/paho.golang/packets"
	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// startMosquitto starts Mosquitto at an address. It ends with the test, or when kill is called.
func startMosquitto(t testing.TB, address string, settings ...string) (kill func()) {
	t.Helper()
	testenv.Command(t, "mosquitto", "mosquitto")
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	conf := fmt.Sprintf("persistence false\nset_tcp_nodelay true\nlistener %s %s\nallow_anonymous true\n", port, host)
	cmd := exec.Command("mosquitto", "-c", writeFile(t, conf+strings.Join(settings, "\n"), 0o600))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	killed := false
	kill = func() {
		if !killed {
			killed = true
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	}
	t.Cleanup(kill)
	return kill
}

// awaitBroker waits until all devices are connected to the broker at url.
func awaitBroker(t testing.TB, url string, all ...*device) {
	t.Helper()
	for _, c := range all {
		eventually(t, fmt.Sprintf("%s is connected to %s", c.self, url), func() error {
			if s := c.Status(); !s.Connected || s.Broker != url {
				return fmt.Errorf("%+v", s)
			}
			return nil
		})
	}
}

// Brokers that are independent of each other do not separate the devices. All devices meet at the
// second broker when the first one dies. They return to the first one when it is back, even if
// each broker has enough devices to avoid the peer timeout.
func TestDevicesMeetAtOneBroker(t *testing.T) {
	first, second := testenv.Address(t), testenv.Address(t)
	kill := startMosquitto(t, first)
	startMosquitto(t, second)
	firstURL, secondURL := "mqtt://"+first, "mqtt://"+second
	p := newProxy(t, first) // the path of carol and dora to the first broker
	start := func(id raft.NodeID, url string) *device {
		return startDevice(t, url, id, func(c *Config) {
			c.Access.Brokers = append(c.Access.Brokers, secondURL)
			c.preferredRetry = time.Second
		})
	}
	a, b, c, d := start(alice, firstURL), start(bob, firstURL), start(carol, p.url()), start(dora, p.url())
	awaitAllAtFirst := func() {
		t.Helper()
		awaitBroker(t, firstURL, a, b)
		awaitBroker(t, p.url(), c, d)
		awaitExchange(t, a, b, c, d)
	}
	awaitAllAtSecond := func() {
		t.Helper()
		awaitBroker(t, secondURL, a, b, c, d)
		awaitExchange(t, a, b, c, d)
	}
	awaitAllAtFirst()
	kill()
	awaitAllAtSecond()

	p.goSilent(true) // only alice and bob can return
	kill = startMosquitto(t, first)
	awaitBroker(t, firstURL, a, b)
	awaitBroker(t, secondURL, c, d)
	awaitExchange(t, c, d)
	p.goSilent(false)
	p.cut()
	awaitAllAtFirst()
	kill()
	awaitAllAtSecond()
}

// Two URLs may lead to the same broker. The device then takes over its own client ID, and must
// not report a second device with the same identity.
func TestTwoURLsOfOneBroker(t *testing.T) {
	testenv.Slow(t)
	b := newBroker(t, "127.0.0.1:0", nil)
	address := testenv.Address(t)
	var log lines
	c := startDevice(t, "mqtt://"+address, alice, withLog(&log), func(c *Config) {
		c.Access.Brokers = append(c.Access.Brokers, b.url)
		c.preferredRetry = 100 * time.Millisecond
	})
	awaitConnected(t, c)
	p := newProxyAt(t, address, b.address())
	awaitBroker(t, p.url(), c)
	if strings.Contains(log.String(), "copies of one card") {
		t.Errorf("the log has %s", log.String())
	}
}

// The preferred broker is back, and refuses the client ID of the trial. The device then connects with
// its own ID.
func TestPreferredBrokerKnowsItsClients(t *testing.T) {
	clients := make(chan string, 100)
	preferred := listen(t, func(c net.Conn) {
		if p, err := library.ReadPacket(c); err == nil {
			clients <- p.Content.(*library.Connect).ClientID
			_, _ = c.Write([]byte{0x20, 3, 0, codeBadClientID, 0}) // CONNACK
		}
	})
	b := newBroker(t, "127.0.0.1:0", nil)
	startDevice(t, "mqtt://"+preferred, alice, func(c *Config) {
		c.Access.Brokers = append(c.Access.Brokers, b.url)
		c.preferredRetry = 100 * time.Millisecond
	})
	for <-clients == string(alice) {
		continue // until the trial
	}
	if next := <-clients; next != string(alice) {
		t.Errorf("after the trial comes the client ID %s", next)
	}
}

// disconnectHook makes a broker accept every client, and disconnect it when it publishes.
type disconnectHook struct {
	allowHook
	connects atomic.Int32
}

func (h *disconnectHook) OnConnectAuthenticate(*mochi.Client, packets.Packet) bool {
	h.connects.Add(1)
	return true
}

func (*disconnectHook) OnPublish(cl *mochi.Client, p packets.Packet) (packets.Packet, error) {
	cl.Stop(packets.ErrNotAuthorized)
	return p, nil
}

// A broker may accept a device and disconnect it at once. The device then reconnects with a
// growing backoff, writes few log lines, and tries the next broker.
func TestBrokerThatDisconnects(t *testing.T) {
	testenv.Slow(t)
	h := new(disconnectHook)
	b := newBroker(t, "127.0.0.1:0", h)
	var log lines
	began := time.Now()
	startDevice(t, b.url, alice, withLog(&log))
	eventually(t, "the device connects six times", func() error {
		if n := h.connects.Load(); n < 6 {
			return fmt.Errorf("%d times", n)
		}
		return nil
	})
	// The jitter shortens each of the five pauses to one half at most.
	least := (1 + 2 + 4 + 8 + 16) * firstBackoff / 2
	if took := time.Since(began); took < least {
		t.Errorf("six connections within %v, want at least %v", took, least)
	}
	if n := strings.Count(log.String(), "\n"); n > maxOutageLines+1 {
		t.Errorf("%d log lines: %s", n, log.String())
	}
	other := newBroker(t, "127.0.0.1:0", nil)
	c := startDevice(t, b.url, bob, func(c *Config) { c.Access.Brokers = append(c.Access.Brokers, other.url) })
	awaitBroker(t, other.url, c)
}
