package mqttcomms

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	mochi "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// hostileHook makes a broker drop, repeat, reorder, delay, corrupt and misdirect packets, inject
// old packets, and publish false presence messages.
type hostileHook struct {
	allowHook
	broker *mochi.Server

	mu       sync.Mutex
	active   bool
	rng      *rand.Rand
	recorded []packets.Packet // at most 500
	attacks  int
}

func (h *hostileHook) OnPublish(cl *mochi.Client, p packets.Packet) (packets.Packet, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if cl.Net.Inline || p.FixedHeader.Qos > 0 || len(p.Payload) == 0 {
		return p, nil
	}
	if len(h.recorded) < 500 {
		h.recorded = append(h.recorded, packets.Packet{TopicName: p.TopicName, Payload: bytes.Clone(p.Payload)})
	} else {
		h.recorded[h.rng.IntN(500)] = packets.Packet{TopicName: p.TopicName, Payload: bytes.Clone(p.Payload)}
	}
	if !h.active {
		return p, nil
	}
	h.attacks++
	switch h.rng.IntN(16) {
	case 0, 1: // drop
		return p, packets.ErrRejectPacket
	case 2, 3: // repeat
		h.publishLater(p.TopicName, p.Payload, 0)
	case 4, 5, 6: // delay, and so reorder
		h.publishLater(p.TopicName, p.Payload, time.Duration(h.rng.IntN(400))*time.Millisecond)
		return p, packets.ErrRejectPacket
	case 7: // corrupt
		p.Payload = bytes.Clone(p.Payload)
		p.Payload[h.rng.IntN(len(p.Payload))] ^= byte(1 << h.rng.IntN(8))
	case 8: // truncate
		p.Payload = p.Payload[:h.rng.IntN(len(p.Payload))]
	case 9: // send to another topic
		h.publishLater(h.recorded[h.rng.IntN(len(h.recorded))].TopicName, p.Payload, 0)
	case 10, 11, 12: // inject an old packet
		old := h.recorded[h.rng.IntN(len(h.recorded))]
		h.publishLater(old.TopicName, old.Payload, 0)
	case 13: // report a connected device as gone
		id := []raft.NodeID{alice, bob, carol}[h.rng.IntN(3)]
		h.publishLater("edgeraft/test/p/"+string(id), presenceOffline, 0)
	}
	return p, nil
}

// publishLater publishes a message after delay.
func (h *hostileHook) publishLater(topic string, payload []byte, delay time.Duration) {
	payload = bytes.Clone(payload)
	time.AfterFunc(delay, func() { _ = h.broker.Publish(topic, payload, false, 0) })
}

func (h *hostileHook) setActive(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.active = on
}

func (h *hostileHook) attackCount() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.attacks
}

// memoryLog is a log in memory. It outlives the server that uses it.
type memoryLog struct {
	mu     sync.Mutex
	stored raft.Stored
}

func (l *memoryLog) Save(s raft.Save) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	es := slices.Clone(l.stored.Entries)
	if len(s.Entries) > 0 {
		es = append(slices.DeleteFunc(es, func(e raft.Entry) bool { return e.Index >= s.Entries[0].Index }), s.Entries...)
	}
	l.stored.State, l.stored.Entries = s.State, es
	return nil
}

func (*memoryLog) Short() bool { return false }

func (l *memoryLog) load() raft.Stored {
	l.mu.Lock()
	defer l.mu.Unlock()
	return raft.Stored{State: l.stored.State, Entries: slices.Clone(l.stored.Entries)}
}

// recorder is an App that records the commands that it applies.
type recorder struct {
	mu       sync.Mutex
	commands []string
}

func (a *recorder) Apply(e raft.Entry) []byte {
	if e.Kind == raft.EntryCommand {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.commands = append(a.commands, string(e.Data))
	}
	return nil
}
func (a *recorder) Snapshot() []byte     { return nil }
func (a *recorder) Restore([]byte) error { return errors.New("no snapshot is ever taken") }
func (a *recorder) Due() raft.Time       { return 0 }
func (a *recorder) all() []string        { a.mu.Lock(); defer a.mu.Unlock(); return slices.Clone(a.commands) }

// member is a device of TestHostileBroker.
type member struct {
	id    raft.NodeID
	boot  uint64
	log   *memoryLog
	app   *recorder
	comms *device
	*server.Server
	stop  context.CancelFunc
	ended chan error
	tasks sync.WaitGroup // the goroutines that use Server
}

func (m *member) run(t *testing.T, url string) {
	t.Helper()
	m.boot++
	m.app = &recorder{}
	lost := make(chan raft.NodeID, 16)
	m.comms = startDeviceBoot(t, url, m.id, m.boot, func(id raft.NodeID) {
		select {
		case lost <- id:
		default:
		}
	})
	var err error
	m.Server, err = server.New(server.Config{
		Core: raft.Config{ID: m.id, ElectionTicks: 30, HeartbeatTicks: 10, Random: rand.IntN, Boot: m.boot, ProposalBase: rand.Uint64()},
		Tick: 10 * time.Millisecond, Name: "x", MaxVoters: 3, SnapshotBytes: 1 << 30,
	}, server.Parts{Comms: m.comms, Log: m.log, App: m.app}, m.log.load())
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	m.stop, m.ended = stop, make(chan error, 1)
	m.tasks.Go(func() { m.ended <- m.Run(ctx) })
	m.tasks.Go(func() {
		for {
			select {
			case id := <-lost:
				_ = m.LeaderSuspected(ctx, id)
			case <-ctx.Done():
				return
			}
		}
	})
}

func (m *member) halt(t *testing.T) {
	t.Helper()
	m.stop()
	if err := <-m.ended; err != nil {
		t.Error(err)
	}
	m.tasks.Wait() // the next run replaces Server
	m.comms.Close()
}

// With a hostile broker, all devices still apply the same commands, and each acknowledged command
// once. The cluster works again when the attacks stop.
func TestHostileBroker(t *testing.T) {
	testenv.Slow(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	hook := &hostileHook{rng: rand.New(rand.NewPCG(seed, 0))}
	b := newBroker(t, "127.0.0.1:0", hook)
	hook.broker = b.Server
	var all []*member
	for _, id := range []raft.NodeID{alice, bob, carol} {
		m := &member{id: id, log: &memoryLog{}}
		m.run(t, b.url)
		all = append(all, m)
	}
	if err := all[0].Found(t.Context(), raft.ClusterIDFrom([16]byte{1})); err != nil {
		t.Fatal(err)
	}
	eventually(t, "all are voters", func() error {
		for _, m := range all {
			if st, err := m.Status(t.Context()); err != nil || st.Config.Voters() != 3 {
				return fmt.Errorf("%+v, %w", st.Config, err)
			}
		}
		return nil
	})
	acked := map[string]bool{}
	propose := func(m *member, command string, timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		_, err := m.Propose(ctx, []byte(command))
		if err == nil {
			acked[command] = true
		}
		return err
	}
	hook.setActive(true)
	n := 0
	for began := time.Now(); time.Since(began) < 6*time.Second || hook.attackCount() < 100; n++ {
		_ = propose(all[n%3], fmt.Sprint("attacked ", n), 300*time.Millisecond)
		if n%10 == 9 { // the hook also injects packets from before the restart
			m := all[rand.IntN(3)]
			m.halt(t)
			m.run(t, b.url)
		}
	}
	hook.setActive(false)
	during := len(acked)
	t.Cleanup(func() {
		if t.Failed() {
			for _, m := range all {
				st, err := m.Status(context.Background())
				t.Logf("%s, boot %d: %+v, %+v, %+v, %v", m.id, m.boot, m.comms.Status(), m.comms.Stats(), st.Status, err)
			}
		}
	})
	for _, m := range all {
		eventually(t, "the cluster works again", func() error { return propose(m, "after "+string(m.id), 2*time.Second) })
	}
	last := all[0].app
	eventually(t, "all devices applied the same commands", func() error {
		want := last.all()
		for _, m := range all[1:] {
			if got := m.app.all(); !slices.Equal(got, want) {
				return fmt.Errorf("%d commands and %d", len(got), len(want))
			}
		}
		return nil
	})
	count := map[string]int{}
	for _, c := range last.all() {
		count[c]++
	}
	for c := range acked {
		if count[c] == 0 {
			t.Errorf("%q was acknowledged but not applied", c)
		}
	}
	for c, times := range count {
		if times > 1 && strings.HasPrefix(c, "attacked") {
			t.Errorf("%q was applied %d times", c, times)
		}
	}
	t.Logf("%d of %d proposals were acknowledged during %d attacks", during, n, hook.attackCount())
	for _, m := range all {
		m.halt(t)
	}
}
