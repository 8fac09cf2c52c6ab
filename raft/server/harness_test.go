package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
)

// The tests run complete servers in a synctest bubble: real goroutines, virtual
// time. So a disk that takes ten seconds costs the test no time.

const testTick = 50 * time.Millisecond

// lan delivers messages between servers after a short delay, unless a device is
// cut off.
type lan struct {
	mu    sync.Mutex
	inbox map[raft.NodeID]chan raft.Message
	cut   map[raft.NodeID]bool
	// unlisted gets no message to all devices, as if its address were unknown.
	unlisted raft.NodeID
	// readRequests counts the read requests of followers.
	readRequests atomic.Int64
	// joins counts the messages to all reachable devices.
	joins atomic.Int64
	// answersLate is an additional delay for a JoinAnswer.
	answersLate time.Duration
	// notices counts the messages with a notice or the confirmation of a notice.
	// While loseNotices is set, about half of them are lost.
	notices     atomic.Int64
	loseNotices atomic.Bool
	// delay is the time that a message takes. 0: one millisecond.
	delay time.Duration
}

type port struct {
	lan *lan
	id  raft.NodeID
	in  chan raft.Message
}

func (l *lan) port(id raft.NodeID) *port {
	l.mu.Lock()
	defer l.mu.Unlock()
	in := make(chan raft.Message, 1024)
	l.inbox[id] = in
	return &port{l, id, in}
}

func (l *lan) setCut(id raft.NodeID, cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut[id] = cut
}

func (p *port) Received() <-chan raft.Message { return p.in }

func (p *port) Send(m raft.Message) {
	if _, joins := m.Body.(raft.Join); m.From != p.id || m.Body == nil || m.To == "" && !joins {
		return
	}
	if _, reads := m.Body.(raft.ReadRequest); reads {
		p.lan.readRequests.Add(1)
	}
	if m.Notice != "" || m.NoticeSeen != 0 {
		if n := p.lan.notices.Add(1); p.lan.loseNotices.Load() && rand.New(rand.NewSource(n)).Intn(2) == 0 {
			return
		}
	}
	if m.To == "" {
		p.lan.joins.Add(1)
	}
	delay := cmp.Or(p.lan.delay, time.Millisecond)
	if _, late := m.Body.(raft.JoinAnswer); late {
		delay += p.lan.answersLate
	}
	time.AfterFunc(delay, func() {
		p.lan.mu.Lock()
		defer p.lan.mu.Unlock()
		for id, in := range p.lan.inbox {
			if id == p.id || m.To != "" && m.To != id || p.lan.cut[id] || p.lan.cut[p.id] {
				continue
			}
			if m.To == "" && id == p.lan.unlisted {
				continue
			}
			select {
			case in <- m:
			default:
			}
		}
	})
}

// card is a Log whose saves take a time that the test sets.
type card struct {
	mu     sync.Mutex
	delay  time.Duration
	fail   error
	full   bool // only hard states fit
	stored raft.Stored
	saves  int
}

// Short reports a full disk as soon as entries no longer fit.
func (c *card) Short() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.full
}

func (c *card) setFull(full bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.full = full
}

func (c *card) Save(s raft.Save) error {
	c.mu.Lock()
	delay := c.delay
	c.mu.Unlock()
	<-time.After(delay)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail != nil {
		return c.fail
	}
	if c.full && (len(s.Entries) > 0 || s.Snapshot != nil) {
		return raft.ErrDiskFull
	}
	c.saves++
	stored, err := memory.With(c.stored, s)
	if err == nil {
		c.stored = stored
	}
	return err
}

func (c *card) set(delay time.Duration, fail error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delay, c.fail = delay, fail
}

// list is an App that keeps a list of all applied commands.
type list struct {
	mu    sync.Mutex
	items []string
	due   raft.Time // time at which "is due" is added to items, 0 for never
}

func (l *list) Due() raft.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.due
}

func (l *list) Apply(e raft.Entry) []byte {
	if e.Kind != raft.EntryCommand {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.due != 0 && e.Time > l.due {
		l.items, l.due = append(l.items, "is due"), 0
	}
	if len(e.Data) > 0 {
		l.items = append(l.items, string(e.Data))
	}
	if in, ok := strings.CutPrefix(string(e.Data), "due in "); ok {
		ms, _ := strconv.Atoi(in)
		l.due = e.Time + raft.Time(ms)
	}
	result, _ := json.Marshal(len(l.items))
	return result
}

func (l *list) Snapshot() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	data, _ := json.Marshal(l.items)
	return data
}

func (l *list) Restore(data []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = nil
	return json.Unmarshal(data, &l.items)
}

func (l *list) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.items...)
}

type device struct {
	volatile bool
	*Server
	id    raft.NodeID
	card  *card
	app   *list
	boot  uint64
	stop  context.CancelFunc
	ended chan error
	// salt distinguishes a device from a copy of it.
	salt uint64
	// replaces has the earlier IDs of the device.
	replaces []raft.NodeID
	// expect is the number of devices that found a cluster together, including this
	// one. 0: this device founds none.
	expect int
}

type world struct {
	t *testing.T
	// bootMu guards the servers of devices against restarts under load.
	bootMu sync.RWMutex
	// newApp creates the App of a device; nil: a list.
	newApp    func(d *device) App
	newLessor func(*device) Lessor // nil: no Lessor
	mayJoin   func() bool          // Config.MayJoin
	// snapshotBytes, trailBytes and unsavedBytes apply to devices that start from
	// now on.
	snapshotBytes, trailBytes, unsavedBytes int
	logBytes                                int // raft.Config.MaxLogBytes
	appendBytes                             int // raft.Config.MaxAppendBytes; 0: 1 KiB
	heartbeatTicks                          int // 0: 10
	manualJoin                              bool
	lan                                     *lan
	devices                                 []*device
}

func testID(i int) raft.NodeID { return raft.NodeIDFrom([10]byte{byte(i + 1)}) }

// start starts n devices. The first one founds a cluster.
func start(t *testing.T, n int) *world { return startWith(t, n, func(*world) {}) }

func startWith(t *testing.T, n int, prepare func(*world)) *world {
	w := &world{t: t, lan: &lan{inbox: map[raft.NodeID]chan raft.Message{}, cut: map[raft.NodeID]bool{}}}
	prepare(w)
	for i := range n {
		d := &device{id: testID(i), card: &card{delay: 2 * time.Millisecond}}
		w.devices = append(w.devices, d)
		w.boot(d, nil)
	}
	if err := w.devices[0].Found(t.Context(), raft.ClusterIDFrom([16]byte{1})); err != nil {
		t.Fatal(err)
	}
	w.eventually("all devices are voters", func() bool {
		for _, d := range w.devices {
			st := w.status(d)
			if st.Config.Voters() != min(n, 5) || st.Leader == "" {
				return false
			}
		}
		return true
	})
	return w
}

func (w *world) boot(d *device, m Monitor) {
	d.boot++
	h := fnv.New64a()
	fmt.Fprint(h, d.id, d.boot)
	rng := rand.New(rand.NewSource(int64(h.Sum64())))
	d.app = &list{}
	var app App = d.app
	if w.newApp != nil {
		app = w.newApp(d)
	}
	var lessor Lessor
	if w.newLessor != nil {
		lessor = w.newLessor(d)
	}
	beat := cmp.Or(w.heartbeatTicks, 10)
	s, err := New(Config{
		Core: raft.Config{
			ID: d.id, ElectionTicks: 3 * beat, HeartbeatTicks: beat, StallTicks: 20 * beat,
			Random: rng.Intn, Boot: d.boot, ProposalBase: h.Sum64(), MaxTrailBytes: w.trailBytes, MaxUnsavedBytes: w.unsavedBytes, MaxAppendBytes: cmp.Or(w.appendBytes, 1<<10),
			MaxLogBytes: w.logBytes,
			Founding:    raft.FoundingConfig{Expect: d.expect, Name: "device", MaxVoters: 5},
		},
		SnapshotBytes: w.snapshotBytes, ManualJoin: w.manualJoin,
		Volatile: d.volatile, Tick: testTick, Session: (h.Sum64() ^ d.salt) | 1, Version: "1.2.3", Name: "device " + string(d.id[:4]), MaxVoters: 5, Replaces: d.replaces, MayJoin: w.mayJoin,
	}, Parts{Comms: w.lan.port(d.id), Log: d.card, App: app, Lessor: lessor, Monitor: m}, d.card.stored)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	d.Server, d.stop, d.ended = s, cancel, make(chan error, 1)
	go func() { d.ended <- s.Run(ctx) }()
}

func (w *world) halt(d *device) {
	d.stop()
	if err := <-d.ended; err != nil {
		w.t.Errorf("device %s ended with: %v", d.id, err)
	}
}

func (w *world) haltAll() {
	for _, d := range w.devices {
		w.halt(d)
	}
	synctest.Wait()
}

func (w *world) status(d *device) Status {
	st, err := d.Status(w.t.Context())
	if err != nil && !errors.Is(err, raft.ErrStopped) {
		w.t.Fatal(err)
	}
	if st.Config == nil {
		st.Config = &raft.Configuration{}
	}
	return st
}

func (w *world) leader() *device {
	var found *device
	w.eventually("there is a leader", func() bool {
		for _, d := range w.devices {
			if w.status(d).Role == raft.Leader && !w.lan.isCut(d.id) {
				found = d
				return true
			}
		}
		return false
	})
	return found
}

func (l *lan) isCut(id raft.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cut[id]
}

func (w *world) followers() []*device {
	l := w.leader()
	var fs []*device
	for _, d := range w.devices {
		if d != l {
			fs = append(fs, d)
		}
	}
	return fs
}

// eventually waits for a condition, at most one minute of virtual time.
func (w *world) eventually(what string, f func() bool) {
	w.t.Helper()
	for range 6000 {
		synctest.Wait()
		if f() {
			return
		}
		<-time.After(10 * time.Millisecond)
	}
	w.t.Fatalf("not within a minute: %s", what)
}

func (w *world) propose(d *device, text string, timeout time.Duration) (Applied, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
	defer cancel()
	return d.Propose(ctx, []byte(text))
}

func (w *world) mustPropose(d *device, text string) {
	w.t.Helper()
	if _, err := w.propose(d, text, 30*time.Second); err != nil {
		w.t.Fatalf("propose %q on %s: %v", text, d.id, err)
	}
}

func timeout(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
