package mqttcomms

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	library "github.com/eclipse/paho.golang/packets"
	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// awaitDisconnected waits until a device has no connection, with reason in the text of the error.
func awaitDisconnected(t testing.TB, c *device, reason string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s has no connection: %s", c.self, reason), func() error {
		if s := c.Status(); s.Connected || !strings.Contains(s.Error, reason) {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

func TestBrokerStartsLaterAndRestarts(t *testing.T) {
	testenv.Slow(t)
	address := testenv.Address(t)
	c := startDevice(t, "mqtt://"+address, alice)
	awaitDisconnected(t, c, "connection refused")
	b := newBroker(t, address, nil)
	awaitConnected(t, c)
	b.stop()
	awaitDisconnected(t, c, "")
	newBroker(t, address, nil)
	awaitConnected(t, c)
}

// A long outage does not fill the log, even if its reasons alternate.
func TestOutageLogIsLimited(t *testing.T) {
	var log lines
	c := &Link{ctx: t.Context()}
	withLog(&log)(&c.cfg)
	for n := range 100 {
		c.setDisconnected("mqtt://b:1", fmt.Errorf("from port %d", n), false)
	}
	if n := strings.Count(log.String(), "no connection"); n != maxOutageLines {
		t.Errorf("%d lines: %s", n, log.String())
	}
	for range 100 {
		c.setConnected(&session{})
		c.addRefused("to subscribe")
	}
	if n := strings.Count(log.String(), "to subscribe"); n != 1 {
		t.Errorf("%d lines about one refusal", n)
	}
}

func TestBrokersAreTriedInOrder(t *testing.T) {
	testenv.Slow(t)
	first, second := testenv.Address(t), newBroker(t, testenv.Address(t), nil)
	c := startDevice(t, second.url, alice, func(c *Config) { c.Access.Brokers = []string{"mqtt://" + first, second.url} })
	awaitBroker(t, second.url, c)
	b := newBroker(t, first, nil)
	second.stop()
	awaitBroker(t, b.url, c)
}

// A device leaves a broker at which it receives nothing from its peers.
func TestPeerTimeout(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		l := &Link{lastHeard: time.Now()}
		s := &session{link: l, client: &client{ended: make(chan error, 1)}}
		go func() {
			<-time.After(30 * time.Second)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.lastHeard = time.Now()
		}()
		began := time.Now()
		s.detectNoPeers(t.Context(), time.Minute)
		if took := time.Since(began); took != 90*time.Second || !errors.Is(<-s.ended, errNoPeers) {
			t.Errorf("after %v", took)
		}
	})
}

// If packets get lost without an error, the device ends the connection itself.
func TestHalfOpenConnection(t *testing.T) {
	testenv.Slow(t)
	b := newBroker(t, "127.0.0.1:0", nil)
	p := newProxy(t, b.address())
	c := startDevice(t, p.url(), alice, func(c *Config) { c.KeepAlive = time.Second })
	awaitConnected(t, c)
	p.goSilent(true)
	awaitDisconnected(t, c, errSilentBroker.Error())
	p.goSilent(false)
	awaitConnected(t, c)
}

// While a long message arrives over a slow link, the answer to a ping waits behind it. The connection
// does not end.
func TestSlowMessage(t *testing.T) {
	testenv.Slow(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	startDevice(t, "mqtt://"+l.Addr().String(), alice, func(c *Config) { c.KeepAlive = time.Second })
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Write([]byte{0x20, 3, 0, 0, 0}) // CONNACK
	slow := false                               // whether the long message is on its way
	for pings := 0; pings < 3; {
		p, err := library.ReadPacket(conn)
		if err != nil {
			t.Fatalf("after %d pings: %v", pings, err)
		}
		switch x := p.Content.(type) {
		case *library.Subscribe:
			_, _ = conn.Write([]byte{0x90, 6, byte(x.PacketID >> 8), byte(x.PacketID), 0, 0, 0, 0}) // SUBACK
			_, _ = conn.Write([]byte{0x30, 0x80, 0x80, 0x04})                                       // a publication of 64 KiB
			slow = true
		case *library.Pingreq:
			if !slow { // the first ping may come before the subscription
				_, _ = conn.Write([]byte{0xd0, 0}) // PINGRESP
				continue
			}
			pings++
			_, _ = conn.Write([]byte{0, 1, 'x'})
		}
	}
}

// A broker that does not read does not block Send or fill the memory. In the end the device ends
// the connection.
func TestBrokerThatDoesNotRead(t *testing.T) {
	testenv.Slow(t)
	b := newBroker(t, "127.0.0.1:0", nil)
	p := newProxy(t, b.address())
	c := startDevice(t, p.url(), alice, func(c *Config) { c.KeepAlive = time.Second })
	awaitConnected(t, c)
	p.goSilent(true)
	whole := largeMessage(alice, bob, 1<<20, 1)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for range 200 {
			c.Send(whole)
		}
	}()
	select {
	case <-sent:
	case <-time.After(testTimeout):
		t.Fatal("Send blocks")
	}
	awaitDisconnected(t, c, "")
	if d := c.Stats().Dropped; d["queue_full"]+d["send_failed"] < 100 {
		t.Errorf("too few messages were dropped: %v", d)
	}
}

// Two devices with the same identity do not disconnect each other all the time.
func TestTakenOver(t *testing.T) {
	testenv.Slow(t)
	b := newBroker(t, "127.0.0.1:0", nil)
	var log lines
	first := startDevice(t, b.url, alice, withLog(&log))
	awaitConnected(t, first)
	second := startDevice(t, b.url, alice)
	awaitConnected(t, second)
	awaitDisconnected(t, first, "another client has connected with the same client ID")
	<-time.After(time.Second) // much less than takenOverBackoff
	if s := second.Status(); !s.Connected {
		t.Errorf("the second device lost its connection: %+v", s)
	}
	if !strings.Contains(log.String(), "copies of one card") {
		t.Errorf("the log has only %s", log.String())
	}
}

// accessHook makes a broker accept one user, and deny access to some topics.
type accessHook struct {
	allowHook
	user, password string
	deny           func(topic string, write bool) bool
}

func (h *accessHook) OnConnectAuthenticate(_ *mochi.Client, p packets.Packet) bool {
	return string(p.Connect.Username) == h.user && string(p.Connect.Password) == h.password
}

func (h *accessHook) OnACLCheck(_ *mochi.Client, topic string, write bool) bool {
	return h.deny == nil || !h.deny(topic, write)
}

func TestPassword(t *testing.T) {
	b := newBroker(t, "127.0.0.1:0", &accessHook{user: "pi", password: "right"})
	file := writeFile(t, "wrong\n", 0o600)
	var log lines
	c := startDevice(t, b.url, alice, withLog(&log), func(c *Config) { c.Access.User, c.Access.PasswordFile = "pi", file })
	awaitDisconnected(t, c, "wrong user or password (mqtt.user, mqtt.password_file)")
	replaceFile(t, file, "right\r\n") // the device reads the file again for each connection
	awaitConnected(t, c)
	awaitConnected(t, startDevice(t, b.url, bob, func(c *Config) { c.Access.User, c.Access.Password = "pi", "right" }))
	if s := fmt.Sprint(c.Status(), log.String()); strings.Contains(s, "right") {
		t.Errorf("the password is shown: %s", s)
	}
}

func TestRefusedTopics(t *testing.T) {
	testenv.Slow(t)
	for name, c := range map[string]struct {
		deny func(topic string, write bool) bool
		want string
	}{
		"to publish to all":    {func(t string, w bool) bool { return w && t == "edgeraft/test/all" }, "to publish to edgeraft/test/all: not authorized"},
		"to publish to others": {func(t string, w bool) bool { return w && strings.Contains(t, "/n/") }, "to publish to edgeraft/test/n/"},
		"to subscribe":         {func(t string, w bool) bool { return !w && t == "edgeraft/test/n/"+string(alice) }, "to subscribe to edgeraft/test/n/" + string(alice) + ": not authorized"},
		"to announce itself":   {func(t string, w bool) bool { return w && strings.Contains(t, "/p/") }, "to publish to edgeraft/test/p/" + string(alice)},
		"to receive":           {func(t string, w bool) bool { return !w && t == "edgeraft/test/all" }, "to receive what is published to edgeraft/test/all"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBroker(t, "127.0.0.1:0", &accessHook{deny: c.deny})
			x := startDevice(t, b.url, alice)
			awaitConnected(t, x)
			x.Send(newMessage(alice, bob, 1))
			eventually(t, "the status has the refusal", func() error { return checkRefused(x, c.want) })
		})
	}
	b := newBroker(t, "127.0.0.1:0", nil)
	x, y := startDevice(t, b.url, alice), startDevice(t, b.url, bob)
	awaitConnected(t, x, y)
	awaitExchange(t, x, y)
	if s := x.Status(); len(s.Refused) > 0 {
		t.Errorf("a broker that allows everything refuses %q", s.Refused)
	}
}

// A device that may not publish stays connected, and its status has one reason for each topic.
func TestNoPublishing(t *testing.T) {
	b := newBroker(t, "127.0.0.1:0", &accessHook{deny: func(_ string, write bool) bool { return write }})
	c := startDevice(t, b.url, alice)
	eventually(t, "the status has the refusals", func() error {
		if s := c.Status(); !s.Connected || len(s.Refused) != 3 || strings.Contains(fmt.Sprint(s.Refused), "to receive") {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

// A device ends a connection on which it receives none of its own publications.
func TestNoDelivery(t *testing.T) {
	testenv.Slow(t)
	b := newBroker(t, "127.0.0.1:0", &accessHook{deny: func(_ string, write bool) bool { return !write }})
	awaitDisconnected(t, startDevice(t, b.url, alice), errNoDelivery.Error())
}

// peerEvents counts the calls of Config.Found and of the Comms' Lost for each device.
type peerEvents struct {
	mu          sync.Mutex
	found, lost map[raft.NodeID]int
}

// startDevice starts a device that reports to e.
func (e *peerEvents) startDevice(t testing.TB, url string, self raft.NodeID) *device {
	t.Helper()
	e.found, e.lost = map[raft.NodeID]int{}, map[raft.NodeID]int{}
	return startDeviceBoot(t, url, self, 1, func(id raft.NodeID) { e.mu.Lock(); defer e.mu.Unlock(); e.lost[id]++ },
		func(c *Config) { c.Found = func(id raft.NodeID) { e.mu.Lock(); defer e.mu.Unlock(); e.found[id]++ } })
}

// await waits until Found and Lost were called as often as given for device id.
func (e *peerEvents) await(t *testing.T, id raft.NodeID, found, lost int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s is found %d times and lost %d times", id, found, lost), func() error {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.found[id] != found || e.lost[id] != lost {
			return fmt.Errorf("%d and %d times", e.found[id], e.lost[id])
		}
		return nil
	})
}

// awaitStored waits until the broker has stored a presence message. If it stores one during a
// subscription, it may deliver it twice, and has a data race.
func awaitStored(t *testing.T, b *embedded, id raft.NodeID, want []byte) {
	t.Helper()
	eventually(t, "the broker has the presence of "+string(id), func() error {
		topic := topicsOf("test").presence(id)
		if got := retainedAt(b, topic)[topic]; got != string(want) {
			return fmt.Errorf("%q", got)
		}
		return nil
	})
}

// Devices find each other through the broker in any order of their connections. They notice when a
// peer stops or loses its connection.
func TestPresence(t *testing.T) {
	b := newBroker(t, "127.0.0.1:0", nil)
	p := newProxy(t, b.address())
	var events peerEvents
	// The broker stores a message before it looks for subscribers, so one that comes in between gets it twice.
	delivered := make(chan bool)
	tell := sync.OnceFunc(func() { close(delivered) })
	if err := b.Subscribe(topicsOf("test").presence(bob), 1, func(*mochi.Client, packets.Subscription, packets.Packet) { tell() }); err != nil {
		t.Fatal(err)
	}
	awaitConnected(t, startDevice(t, p.url(), bob))
	select {
	case <-delivered:
	case <-time.After(time.Minute):
		t.Fatal("the broker has delivered no presence")
	}
	observer := events.startDevice(t, b.url, alice)
	events.await(t, bob, 1, 0)
	late := startDevice(t, b.url, carol)
	events.await(t, carol, 1, 0)
	p.cut() // the broker publishes the will of bob, who connects again
	events.await(t, bob, 2, 1)
	late.Close()
	events.await(t, carol, 1, 1)
	observer.Close()
	awaitStored(t, b, alice, nil)
	// Retained messages report bob, but not carol, who has left.
	var again peerEvents
	again.startDevice(t, b.url, alice)
	again.await(t, bob, 1, 0)
	again.await(t, carol, 0, 0)
}

// Publications of other clients to the topics of the cluster do no harm.
func TestForeignPublications(t *testing.T) {
	b := newBroker(t, "127.0.0.1:0", nil)
	x := startDevice(t, b.url, alice)
	awaitConnected(t, x)
	trust, err := seal.NewTrust(identity.New(), "test", seal.NewKey())
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := seal.New(trust, 1).Seal(nil, "", []byte("x"))
	if err != nil {
		t.Fatal(err)
	}
	for _, payload := range [][]byte{nil, {1}, bytes.Repeat([]byte{1}, 200), sealed} {
		for _, topic := range []string{"all", "n/" + string(alice), "p/" + string(bob), "p/nobody", "p/" + string(alice)} {
			for _, retain := range []bool{false, true} {
				if err := b.Publish("edgeraft/test/"+topic, payload, retain, 0); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	for i := range 1000 { // devices that do not exist
		if err := b.Publish("edgeraft/test/p/"+string(raft.NodeIDFrom([10]byte{byte(i), byte(i >> 8), 5})), presenceOnline, false, 0); err != nil {
			t.Fatal(err)
		}
	}
	y := startDevice(t, b.url, carol)
	awaitConnected(t, y)
	awaitExchange(t, x, y)
	if s := x.Stats(); s.Dropped["too_short"] == 0 || s.LastStranger.From != "mqtt" {
		t.Errorf("%+v", s)
	}
}

func TestConfigErrors(t *testing.T) {
	open := writeFile(t, "secret", 0o644)
	for name, c := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"no broker":       {func(c *Config) { c.Access.Brokers = nil }, "mqtt.brokers"},
		"no URL":          {func(c *Config) { c.Access.Brokers = []string{"broker:1883"} }, "mqtt://broker.local:1883"},
		"open password":   {func(c *Config) { c.Access.User, c.Access.PasswordFile = "u", open }, "chmod 600"},
		"no such file":    {func(c *Config) { c.Access.CAFile = "/no/such" }, "no such file"},
		"no certificates": {func(c *Config) { c.Access.CAFile = open }, "holds no certificate in PEM form"},
		"open key":        {func(c *Config) { c.Access.CertFile, c.Access.KeyFile = open, open }, "chmod 600"},
		"no identity":     {func(c *Config) { c.Self = "" }, "lacks"},
	} {
		cfg := Config{
			Cluster: "test", Self: alice, Access: Access{Brokers: []string{"mqtt://b"}},
			KeepAlive: time.Second, Expiry: time.Second, Logger: slog.New(slog.DiscardHandler),
		}
		c.change(&cfg)
		x, err := New(cfg)
		if err == nil {
			x.Close()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q in it", name, err, c.want)
		}
	}
}

// A broker that violates the protocol only loses the connection.
func TestProtocolViolations(t *testing.T) {
	testenv.Slow(t)
	connack := []byte{0x20, 3, 0, 0, 0}
	after := func(more ...byte) []byte { return append(bytes.Clone(connack), more...) }
	var wg sync.WaitGroup
	for _, answer := range [][]byte{
		after(connack...), // twice
		{0x20, 0x0a, 0, 0, 7, 0x15, 0, 4, 'e', 'v', 'i', 'l', 0xf0}, // with an authentication method
		{0xf0, 2, 0x18, 0},                  // AUTH
		{0x20, 3, 0, 0x87, 0},               // not authorized
		after(0x30, 0xff, 0xff, 0xff, 0x7f), // a publication of 256 MB
		after(0x30, 0xff, 0xff, 0xff, 0xff), // an endless length
		after(0x32, 5, 0, 1, 'x', 0, 0),     // QoS 1
		after(0x30, 2, 0, 9),                // a topic beyond the end
		after(0x90, 4, 0, 1, 0, 0x87),       // a SUBACK with a refusal
		after(0x90, 3, 0, 1, 0),             // a SUBACK without reasons
		after(0x40, 2, 0, 1),                // a PUBACK in place of the SUBACK
		after(0xe0, 2, 0x8e, 0),             // taken over
		after(0xe0, 0),
		{0x10, 0}, {0x00}, {},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		c := startDevice(t, "mqtt://"+l.Addr().String(), alice)
		wg.Go(func() {
			conn, err := l.Accept()
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(testTimeout))
			buf := make([]byte, 512)
			_, _ = conn.Read(buf)
			_, _ = conn.Write(answer)
			_, _ = conn.Read(buf) // SUBSCRIBE, or the end of the connection
		})
		wg.Go(func() {
			eventually(t, fmt.Sprintf("the connection ends after %x", answer), func() error {
				if s := c.Status(); s.Error == "" {
					return fmt.Errorf("%+v", s)
				}
				return nil
			})
		})
	}
	wg.Wait()
}

// No input from a broker makes the library panic.
func FuzzBytesOfABroker(f *testing.F) {
	f.Add([]byte{0x20, 3, 0, 0, 0})
	f.Add([]byte{0x30, 8, 0, 1, 'x', 0, 1, 2, 3, 4})
	f.Add([]byte{0x90, 4, 0, 1, 0, 0x87, 0xe0, 2, 0x8e, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		ours, theirs := net.Pipe()
		defer ours.Close()
		go func() {
			_, _ = theirs.Write(data)
			theirs.Close()
		}()
		c := newConn(ours)
		for {
			if _, err := library.ReadPacket(c); err != nil {
				return
			}
		}
	})
}

// Close returns within seconds even if the broker does not answer.
func TestCloseWithAHungBroker(t *testing.T) {
	testenv.Slow(t)
	for name, silentAtFirst := range map[string]bool{"while connecting": true, "while connected": false} {
		t.Run(name, func(t *testing.T) {
			p := newProxy(t, newBroker(t, "127.0.0.1:0", nil).address())
			p.goSilent(silentAtFirst)
			c := startDevice(t, p.url(), alice)
			if !silentAtFirst {
				other := startDevice(t, p.url(), bob)
				awaitConnected(t, c, other)
				awaitExchange(t, c, other) // without a session, nothing would fill the connection
				p.goSilent(true)
				eventually(t, "the queue is full", func() error {
					c.Send(largeMessage(alice, bob, 1<<20, 1))
					if n := len(c.queue); n < maxQueue {
						return fmt.Errorf("%d packets", n)
					}
					return nil
				})
			}
			began := time.Now()
			if err := c.Close(); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); took > 4*time.Second {
				t.Errorf("it took %v", took)
			}
		})
	}
}
