package comms

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

// Config configures New.
type Config struct {
	// Key is the private key of this device (X25519). Its ID follows from it.
	Key [32]byte
	// Boot must grow with every start of the device and be durable before New.
	Boot    uint64
	Cluster string // the name of the cluster
	// Invitation is the secret that lets new devices in, in the form that people copy.
	Invitation string
	// Links are 1 to 8 links, ordered by preference. Close closes the links. If New returns an
	// error, the caller closes them.
	Links []Link
	// AnswerTimeout is the time after which a link without an answer counts as broken. It
	// should be well below the election timeout minus the heartbeat interval. Then a change of
	// the link causes no election.
	AnswerTimeout time.Duration
	// Heartbeat is the time between two heartbeats of the leader, or 0. Above a second, it stretches
	// the pauses between probes, and the times after which a device counts as silent.
	Heartbeat time.Duration
	// Seeds are at most 64 addresses in the form "host:port", for links with addresses. They
	// are tried in addition to learned addresses. Names are resolved repeatedly in the
	// background.
	Seeds []string
	// Lost, if not nil, is called with a device that the network reports as gone. The report
	// may be forged. Lost must not block.
	Lost func(raft.NodeID)
	// Met, if not nil, is called for each new session with a device, about once per hour. It
	// must not block.
	Met func(raft.NodeID)
	// Meeting, if not nil, is called before Met, and before the messages leave that have waited for the
	// session. The link receives nothing until it returns.
	Meeting func()
	// Twin, if not nil, is called when another device has proved that it has this device's key. The address
	// is invalid on a link without addresses. Twin must not block.
	Twin func(netip.AddrPort)
	// Told, if not nil, is called with the data that another device sent with Tell. It must
	// neither block nor keep the data.
	Told func(from raft.NodeID, data []byte)
	// Posted, if not nil, is called with the data that a member sent with Post. It must not
	// block, and may keep the data.
	Posted func(from raft.NodeID, data []byte)
	// Logger, if not nil, gets warnings about strangers and about names without an address.
	Logger *slog.Logger
}

// Comms sends and receives messages. All methods are safe for concurrent use.
type Comms struct {
	cfg    Config
	self   raft.NodeID
	logger *slog.Logger
	trust  *seal.Trust
	links  []*link
	// addressed is the link with addresses, or nil.
	addressed *link
	received  chan raft.Message
	stats     counters
	began     time.Time

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	seeds       *seeds
	reassembler reassembler
	outbox      outbox
	secret      [32]byte // the key of challenges
	ackScratch  scratch  // belongs to the receiver of the link with addresses

	mu          sync.Mutex
	closed      bool
	peers       map[raft.NodeID]*peer      // at most maxPeers
	broadcasts  *peer                      // the queue of messages to all devices
	pings       map[uint64]chan<- struct{} // calls of Ping by probe number, at most maxPings
	nextMessage uint64                     // the ID of the next fragmented message
	backlog     backlog                    // of received
	// soughtUnknown is the last search for a device that is no member and was never heard.
	soughtUnknown    time.Time
	soughtEverywhere time.Time // the last search that went to all addresses
}

// New creates a Comms and starts to receive from all links.
func New(cfg Config) (*Comms, error) {
	if len(cfg.Links) == 0 || len(cfg.Links) > maxLinks || cfg.AnswerTimeout <= 0 {
		return nil, fmt.Errorf("set up the network: it needs 1 to %d links, and a positive answer timeout", maxLinks)
	}
	invitation, err := seal.ParseKey(cfg.Invitation)
	if err != nil {
		return nil, fmt.Errorf("set up the network: %w", err)
	}
	trust, err := seal.NewTrust(cfg.Key, cfg.Cluster, invitation)
	if err != nil {
		return nil, fmt.Errorf("set up the network: %w", err)
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	known, err := newSeeds(cfg.Seeds, cfg.Logger)
	if err != nil {
		return nil, fmt.Errorf("set up the network: %w", err)
	}
	c := &Comms{
		cfg: cfg, self: trust.Self(), trust: trust, logger: cfg.Logger, seeds: known, began: time.Now(),
		received:    make(chan raft.Message, maxReceived),
		reassembler: reassembler{begun: make(chan struct{}, 1)},
		peers:       map[raft.NodeID]*peer{},
		pings:       map[uint64]chan<- struct{}{},
		broadcasts:  newPeer("", len(cfg.Links), time.Now()),
		// A random start: fragments from before and after a restart must not be taken
		// for parts of one message.
		nextMessage: rand.Uint64(),
	}
	for i, l := range cfg.Links {
		c.links = append(c.links, &link{Link: l, index: i, sealer: seal.New(trust, cfg.Boot)})
		c.links[i].sealer.Pace = c.pace()
		if notes, ok := l.(noteLink); ok {
			notes.ExchangeNotes(trust.TwinNote, c.readTwinNote)
		}
		if l.Addressed() {
			c.addressed = c.links[i]
		}
	}
	cryptorand.Read(c.secret[:]) // never fails: it ends the process instead
	c.ctx, c.cancel = context.WithCancel(context.Background())
	if c.addressed != nil {
		c.seeds.appendTo(c.ctx, nil, time.Now(), c.wg.Go) // starts to resolve the names
	}
	for _, l := range c.links {
		c.wg.Go(func() { c.receive(l) })
	}
	c.wg.Go(c.maintain)
	return c, nil
}

func (c *Comms) pace() pace.Pace { return pace.Pace(c.cfg.Heartbeat) }

// Received returns the channel of authentic messages to this device. A Join may be addressed
// to all devices. If the reader is too slow, new messages are dropped. The channel is never
// closed.
func (c *Comms) Received() <-chan raft.Message { return c.received }

// Stats returns the counters since New.
func (c *Comms) Stats() Stats { return c.stats.totals(time.Now()) }

// Close closes the links, stops all goroutines and waits for them. It drops messages that wait
// to be sent. Later calls of Close and Send do nothing.
func (c *Comms) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil
	}
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	var errs []error
	for _, l := range c.links {
		if err := l.Close(); err != nil {
			errs = append(errs, fmt.Errorf("close %s: %w", l.Name(), err))
		}
	}
	c.wg.Wait()
	return errors.Join(errs...)
}

// spawn starts a goroutine for which Close waits. After Close it does nothing. The caller
// holds mu.
func (c *Comms) spawn(f func()) {
	if !c.closed {
		c.wg.Go(f)
	}
}

// pause waits for the duration d. It returns false immediately when Comms is closed.
func (c *Comms) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.ctx.Done():
		return false
	}
}
