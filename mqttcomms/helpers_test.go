package mqttcomms

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/hooks/auth"
	"github.com/mochi-mqtt/server/v2/listeners"
	"github.com/mochi-mqtt/server/v2/packets"
	"go.uber.org/goleak"

	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// privateKeys maps the IDs of all test devices to their private keys.
var privateKeys sync.Map

// newID creates the key pair of a device and returns its ID.
func newID() raft.NodeID {
	key := identity.New()
	public, err := identity.Public(key)
	if err != nil {
		panic(err)
	}
	privateKeys.Store(identity.ID(public), key)
	return identity.ID(public)
}

var alice, bob, carol, dora = newID(), newID(), newID(), newID()

// testTimeout limits the wait for an event that must happen. Only a failing test reaches it.
const testTimeout = time.Minute

var testKey = seal.NewKey()

// tcpListener is the listener of a broker. The function that the broker passes to Close can
// deadlock if a client disconnects at the same time, because Clients.GetByListener takes a read
// lock twice. So Close uses another function.
type tcpListener struct {
	*listeners.TCP
	server *mochi.Server
}

func (l tcpListener) Close(listeners.CloseFn) {
	l.TCP.Close(func(id string) {
		for _, client := range l.server.Clients.GetAll() {
			if client.Net.Listener == id && !client.Closed() {
				_ = l.server.DisconnectClient(client, packets.ErrServerShuttingDown)
			}
		}
	})
}

// embedded is an MQTT broker in this process.
type embedded struct {
	*mochi.Server
	url  string
	once sync.Once
}

// newBroker starts a broker that ends with the test. The address "127.0.0.1:0" means any free
// port.
func newBroker(t testing.TB, address string, hook mochi.Hook, change ...func(*mochi.Options)) *embedded {
	t.Helper()
	opt := &mochi.Options{
		InlineClient: true, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Capabilities: mochi.NewDefaultServerCapabilities(),
	}
	for _, f := range change {
		f(opt)
	}
	s := mochi.New(opt)
	if hook == nil {
		hook = new(auth.AllowHook)
	}
	if err := s.AddHook(hook, nil); err != nil {
		t.Fatal(err)
	}
	l := tcpListener{listeners.NewTCP(listeners.Config{ID: "t", Address: address}), s}
	if err := s.AddListener(l); err != nil {
		t.Fatal(err)
	}
	// The race detector reports a broker that closes while its first client connects
	// (sync.WaitGroup). So the broker counts an extra client until stop.
	s.Listeners.ClientsWg.Add(1)
	go s.Serve()
	e := &embedded{Server: s, url: "mqtt://" + l.Address()}
	t.Cleanup(e.stop)
	return e
}

func (e *embedded) stop() {
	e.once.Do(func() {
		e.Listeners.ClientsWg.Done()
		_ = e.Close()
	})
}

func (e *embedded) address() string { return strings.TrimPrefix(e.url, "mqtt://") }

// device is a Comms with one Link.
type device struct {
	*comms.Comms
	*Link
	self raft.NodeID
}

// Close closes the Comms, which closes the Link.
func (d *device) Close() error { return d.Comms.Close() }

func (d *device) Send(m raft.Message) { d.Comms.Send(m) }

// startDevice starts a device that ends with the test. The functions in change may alter the
// Config of its link.
func startDevice(t testing.TB, url string, self raft.NodeID, change ...func(*Config)) *device {
	t.Helper()
	return startDeviceBoot(t, url, self, 1, nil, change...)
}

// startDeviceBoot is startDevice with a boot number and the function Lost of the Comms.
func startDeviceBoot(t testing.TB, url string, self raft.NodeID, boot uint64, lost func(raft.NodeID), change ...func(*Config)) *device {
	t.Helper()
	cfg := Config{Cluster: "test", Self: self, Access: Access{Brokers: []string{url}}, KeepAlive: 20 * time.Second, Expiry: 3 * time.Second}
	for _, f := range change {
		f(&cfg)
	}
	l, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	key, ok := privateKeys.Load(self)
	if !ok {
		t.Fatalf("%s has no key", self)
	}
	c, err := comms.New(comms.Config{
		Key: key.([identity.KeyLen]byte), Boot: boot, Cluster: "test", Invitation: testKey.Text(), Links: []comms.Link{l}, AnswerTimeout: time.Second, Lost: lost, Logger: cfg.Logger,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return &device{c, l, self}
}

// awaitConnected waits until all devices are connected to a broker.
func awaitConnected(t testing.TB, all ...*device) {
	t.Helper()
	for _, c := range all {
		eventually(t, string(c.self)+" is connected", func() error {
			if s := c.Status(); !s.Connected {
				return fmt.Errorf("%+v", s)
			}
			return nil
		})
	}
}

// eventually calls ready until it returns nil. event describes the expected state.
func eventually(t testing.TB, event string, ready func() error) {
	t.Helper()
	deadline := time.NewTimer(testTimeout)
	defer deadline.Stop()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		err := ready()
		if err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-deadline.C:
			t.Fatalf("not within %v: %s: %v", testTimeout, event, err)
		}
	}
}

func newMessage(from, to raft.NodeID, n uint64) raft.Message {
	return raft.Message{From: from, To: to, Term: 1, Body: raft.ReadRequest{Seq: n}}
}

// largeMessage returns a message with one command of size bytes.
func largeMessage(from, to raft.NodeID, size int, n raft.Index) raft.Message {
	return raft.Message{From: from, To: to, Term: 1, Body: raft.AppendRequest{PrevIndex: n, PrevTerm: 1, Entries: []raft.Entry{
		{Index: n + 1, Term: 1, Kind: raft.EntryCommand, Data: bytes.Repeat([]byte{byte(n)}, size)},
	}}}
}

// checkRefused returns an error unless a refused operation in the status contains part.
func checkRefused(c *device, part string) error {
	for _, r := range c.Status().Refused {
		if strings.Contains(r, part) {
			return nil
		}
	}
	return fmt.Errorf("refused: %q", c.Status().Refused)
}

// lines is a writer that collects log lines.
type lines struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

func withLog(l *lines) func(*Config) {
	return func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(l, nil)) }
}

// writeFile creates a file that is removed after the test.
func writeFile(t testing.TB, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

func replaceFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}
