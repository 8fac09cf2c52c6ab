package mqttcomms

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/eclipse/paho.golang/paho"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

// Config holds the settings of a Link.
type Config struct {
	Cluster string // the name of the cluster, part of the topics
	Self    raft.NodeID
	Access  Access
	// KeepAlive is in whole seconds, from MinKeepAlive to MaxKeepAlive. The broker ends
	// the connection after 1.5 keep-alives without a packet, and the device after 2.
	KeepAlive time.Duration
	// Expiry is the greatest age of a packet in the queue. The broker applies the same limit
	// again, rounded up to whole seconds. Use about the election timeout.
	Expiry time.Duration
	// Heartbeat is the time between two heartbeats of the leader, or 0. Above a second, it stretches
	// the pauses between connections, and the times after which a device counts as silent.
	Heartbeat time.Duration
	// Found, if not nil, is called for each device that the broker announces as connected. The
	// announcement may be forged. Found must not block.
	Found func(raft.NodeID)
	// Logger may be nil.
	Logger *slog.Logger

	preferredRetry time.Duration // tests set it to replace the constant
}

func (c *Config) pace() pace.Pace { return pace.Pace(c.Heartbeat) }

// Link carries packets through a broker. It implements comms.Link.
type Link struct {
	cfg    Config
	topics topics
	queue  chan item // the packets that wait for the connection

	// logins has an element for each broker. It belongs to run, and during a session to tryPreferred.
	logins []refusedLogins

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	take   func(packet []byte, from netip.AddrPort) bool // the arguments of Receive
	lost   func(id raft.NodeID, at netip.AddrPort)

	writeNote func() []byte // the arguments of ExchangeNotes
	readNote  func([]byte)

	mu        sync.Mutex
	lastHeard time.Time // the last packet from any peer, or the begin of the connection
	status    Status
	since     time.Time // the last change of status.Connected
	outage    outage    // the log lines since the last stable connection
	logged    []string  // the refused operations in the log, at most maxRefused
}

// item is a packet that waits for the connection.
type item struct {
	topic  string
	packet []byte
	at     time.Time
}

// New checks the identity and the files of cfg. The link connects when Receive is called.
func New(cfg Config) (*Link, error) {
	if !cfg.Self.Valid() || cfg.Cluster == "" || len(cfg.Access.Brokers) == 0 {
		return nil, errors.New("start MQTT: the configuration lacks this device's ID, the cluster's name or a broker (mqtt.brokers)")
	}
	err := cfg.Access.Check()
	for _, url := range cfg.Access.Brokers {
		err = errors.Join(err, ParseBroker(url))
	}
	if err != nil {
		return nil, fmt.Errorf("start MQTT: %w", err)
	}
	cfg.preferredRetry = cmp.Or(cfg.preferredRetry, cfg.pace().Stretch(preferredRetry))
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	l := &Link{cfg: cfg, topics: topicsOf(cfg.Cluster), queue: make(chan item, maxQueue), since: time.Now()}
	l.status.Broker = cfg.Access.Brokers[0]
	l.logins = make([]refusedLogins, len(cfg.Access.Brokers))
	l.ExchangeNotes(func() []byte { return nil }, func([]byte) {})
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l, nil
}

// Name implements comms.Link.
func (l *Link) Name() string { return "mqtt" }

// Addressed implements comms.Link.
func (l *Link) Addressed() bool { return false }

// MaxPacket implements comms.Link.
func (l *Link) MaxPacket() int {
	return cmp.Or(l.Status().MaxPacket, maxPacket) - publishOverhead(l.topics.inbox(l.cfg.Self))
}

// publishOverhead returns the bytes of a PUBLISH packet without its payload: type and length
// (5), the length of the topic (2), the topic, and the properties with the expiry (6).
func publishOverhead(topic string) int { return 5 + 2 + len(topic) + 6 }

// Receive implements comms.Link. Only one goroutine may call it. It retries unreachable
// brokers until Close, and returns after it has disconnected. It calls lost when the broker
// reports that a device is no longer connected.
func (l *Link) Receive(take func([]byte, netip.AddrPort) bool, lost func(raft.NodeID, netip.AddrPort)) error {
	l.take, l.lost = take, lost
	l.run()
	return net.ErrClosed
}

// ExchangeNotes makes each connection leave the result of write at the broker, and pass to read what
// connections with this ID have left. Package comms calls it before Receive. Neither function may block.
func (l *Link) ExchangeNotes(write func() []byte, read func(note []byte)) {
	l.writeNote = write
	l.readNote = read
}

// presence returns a presence message of this device.
func (l *Link) presence(state []byte) []byte { return slices.Concat(state, l.writeNote()) }

var errNotConnected = errors.New("there is no connection to a broker")

// Send implements comms.Link.
func (l *Link) Send(packet []byte, to raft.NodeID, _ netip.AddrPort) error {
	if l.ctx.Err() != nil {
		return net.ErrClosed
	}
	l.mu.Lock()
	connected := l.status.Connected
	l.mu.Unlock()
	if !connected {
		return errNotConnected
	}
	select {
	case l.queue <- item{l.topics.destination(to), bytes.Clone(packet), time.Now()}:
		return nil
	default:
		return syscall.EAGAIN
	}
}

// Close implements comms.Link.
func (l *Link) Close() error {
	l.cancel()
	return nil
}

// handlePublication must not block, because the client library calls it between two reads. No device
// publishes a message that it ignores.
//
// A retained presence message is older than this connection, so it cannot report that a device has
// just left.
func (l *Link) handlePublication(c *client, p *paho.Publish) {
	if id, ok := l.topics.presentDevice(p.Topic); ok {
		present := bytes.HasPrefix(p.Payload, presenceOnline)
		switch {
		case id == l.cfg.Self:
			l.readNote(p.Payload[min(len(p.Payload), len(presenceOnline)):])
			c.recordEcho(p)
		case present && l.cfg.Found != nil:
			l.cfg.Found(id)
		case !present && !p.Retain:
			l.lost(id, netip.AddrPort{})
		}
		return
	}
	switch {
	case p.Retain || p.Topic != l.topics.all() && p.Topic != l.topics.inbox(l.cfg.Self):
	case len(p.Payload) == 0:
		c.recordEcho(p)
	case l.take(p.Payload, netip.AddrPort{}):
		l.mu.Lock()
		l.lastHeard = time.Now()
		l.mu.Unlock()
	}
}

// Status describes the connection to the broker.
type Status struct {
	Connected bool
	Broker    string        // the broker in use, or the last one that was tried
	For       time.Duration // the time since Connected last changed
	// Error is a text for people: the reason why there is no connection, or why the last
	// connection ended. It is "" if no connection has failed yet.
	Error string
	// Refused lists the operations that the broker does not allow, each with its topic. It has
	// at most 8 elements.
	Refused []string
	// MaxPacket is the limit for packets to the broker in bytes. KeepAlive is the keep-alive that
	// the broker demands. Both are 0 before the first connection.
	MaxPacket int
	KeepAlive time.Duration
	// Local means that the last connection went to an address of this device.
	Local bool
}

// Status returns the present state of the connection.
func (l *Link) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.status
	s.Refused = append([]string(nil), s.Refused...)
	s.For = time.Since(l.since)
	return s
}

// setConnected records a new connection.
func (l *Link) setConnected(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lastError := l.status.Error
	l.status = s.status
	l.status.Error = lastError
	l.since, l.lastHeard = time.Now(), time.Now()
	if l.outage.mayLog("connected") {
		l.cfg.Logger.Info("connected to the MQTT broker", "broker", s.status.Broker, "max_packet", s.status.MaxPacket)
	}
}

// setDisconnected records that there is no connection, with the reason. After a stable connection,
// the outage gets new log lines.
func (l *Link) setDisconnected(url string, err error, stable bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if stable {
		l.outage = outage{}
	}
	if l.status.Connected {
		l.since = time.Now()
	}
	l.status.Connected, l.status.Broker, l.status.Error = false, url, err.Error()
	if l.ctx.Err() == nil && l.outage.mayLog(l.status.Error) {
		l.cfg.Logger.Warn("no connection to the MQTT broker", "broker", url, "error", err)
	}
}

// outage limits the log lines about one outage. See maxOutageLines.
type outage struct {
	state string // in the last line
	lines int
	last  time.Time
}

// mayLog reports whether a line about a new state of the connection is permitted now. If so, it
// counts the line as written.
func (o *outage) mayLog(state string) bool {
	if state == o.state || o.lines >= maxOutageLines && time.Since(o.last) <= outageLogEvery {
		return false
	}
	*o = outage{state, o.lines + 1, time.Now()}
	return true
}

// addRefused records an operation that the broker does not allow, such as "to publish to a/b".
func (l *Link) addRefused(operation string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.status.Refused) < maxRefused && !slices.Contains(l.status.Refused, operation) {
		l.status.Refused = append(l.status.Refused, operation)
	}
	if len(l.logged) < maxRefused && !slices.Contains(l.logged, operation) { // each connection reports it again
		l.logged = append(l.logged, operation)
		l.cfg.Logger.Error("the MQTT broker does not allow an operation that edgeraft needs", "refused", operation)
	}
}
