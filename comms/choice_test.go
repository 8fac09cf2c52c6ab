package comms

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
)

// cable connects two links. It has a configurable delay, and can be cut in one or both
// directions.
type cable struct {
	name  string
	mu    sync.Mutex
	ends  map[raft.NodeID]*end
	delay time.Duration
	cut   map[[2]raft.NodeID]bool
	sent  int // packets
}

// end is one end of a cable, as the Link of a device.
type end struct {
	*cable
	id     raft.NodeID
	in     chan []byte
	closed chan struct{}
	once   sync.Once
}

func newCable(name string, delay time.Duration) *cable {
	return &cable{name: name, ends: map[raft.NodeID]*end{}, delay: delay, cut: map[[2]raft.NodeID]bool{}}
}

func (c *cable) end(id raft.NodeID) *end {
	e := &end{cable: c, id: id, in: make(chan []byte, 4096), closed: make(chan struct{})}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ends[id] = e
	return e
}

func (c *cable) setCut(from, to raft.NodeID, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut[[2]raft.NodeID{from, to}] = cut
}

func (c *cable) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent
}

func (e *end) Name() string    { return e.name }
func (e *end) MaxPacket() int  { return 2048 }
func (e *end) Addressed() bool { return false }

func (e *end) Receive(take func([]byte, netip.AddrPort) bool, _ func(raft.NodeID, netip.AddrPort)) error {
	for {
		select {
		case packet := <-e.in:
			take(packet, netip.AddrPort{})
		case <-e.closed:
			return net.ErrClosed
		}
	}
}

func (e *end) Send(packet []byte, to raft.NodeID, _ netip.AddrPort) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, other := range e.ends {
		if id == e.id || to != "" && to != id {
			continue
		}
		e.sent++
		if e.cut[[2]raft.NodeID{e.id, id}] {
			continue
		}
		copied := bytes.Clone(packet)
		time.AfterFunc(e.delay, func() {
			select {
			case other.in <- copied:
			default:
			}
		})
	}
	return nil
}

func (e *end) Close() error {
	e.once.Do(func() { close(e.closed) })
	return nil
}

const (
	heartbeat = 500 * time.Millisecond
	election  = 1200 * time.Millisecond
	testWait  = 350 * time.Millisecond
)

// join creates the Comms of a device with several cables.
func join(t testing.TB, id raft.NodeID, cables ...*cable) *Comms {
	t.Helper()
	cfg := Config{Key: privateKey(id), Boot: 1, Cluster: "test", Invitation: testKey.Text(), AnswerTimeout: testWait}
	for _, c := range cables {
		cfg.Links = append(cfg.Links, c.end(id))
	}
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestContractOverSeveralLinks(t *testing.T) {
	testenv.Slow(t)
	rafttest.CheckComms(t, func(t *testing.T, n int) ([]rafttest.Comms, []raft.NodeID) {
		ids := newIDs(n)
		first, second := newCable("0", time.Millisecond), newCable("1", 2*time.Millisecond)
		var all []rafttest.Comms
		for _, id := range ids {
			all = append(all, join(t, id, first, second))
		}
		return all, ids
	})
}

// pair is a leader and a follower that exchange heartbeats.
type pair struct {
	leader, follower *Comms
	stop             chan struct{}
	wg               sync.WaitGroup

	mu       sync.Mutex
	last     [2]time.Time     // the last packet from the follower, and from the leader
	worst    [2]time.Duration // the longest silence
	received [2]int
}

func newPair(t *testing.T, cables ...*cable) *pair {
	p := &pair{leader: join(t, alice, cables...), follower: join(t, bob, cables...), stop: make(chan struct{})}
	p.last = [2]time.Time{time.Now(), time.Now()}
	p.wg.Go(func() {
		tick := time.NewTicker(heartbeat)
		defer tick.Stop()
		for n := raft.Index(1); ; n++ {
			p.leader.Send(raft.Message{From: alice, To: bob, Body: raft.AppendRequest{Commit: n}})
			select {
			case <-tick.C:
			case <-p.stop:
				return
			}
		}
	})
	p.wg.Go(func() {
		for {
			select {
			case m := <-p.follower.Received():
				p.note(1)
				if b, ok := m.Body.(raft.AppendRequest); ok {
					p.follower.Send(raft.Message{From: bob, To: alice, Body: raft.AppendResponse{Match: b.Commit}})
				}
			case <-p.leader.Received():
				p.note(0)
			case <-p.stop:
				return
			}
		}
	})
	return p
}

func (p *pair) note(by int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.worst[by] = max(p.worst[by], now.Sub(p.last[by]))
	p.last[by] = now
	p.received[by]++
}

// silence returns the longest time without a message for the leader and the follower since the
// last call, and the number of messages to each.
func (p *pair) silence() (leader, follower time.Duration, received [2]int) {
	p.note(0)
	p.note(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	leader, follower, received = p.worst[1], p.worst[0], p.received
	p.worst, p.received = [2]time.Duration{}, [2]int{}
	return leader, follower, received
}

func (p *pair) end() {
	close(p.stop)
	p.wg.Wait()
	p.leader.Close()
	p.follower.Close()
	synctest.Wait()
}

// linksTo returns the status of the links to a device.
func linksTo(c *Comms, id raft.NodeID) []LinkStatus {
	for _, p := range c.Peers() {
		if p.ID == id {
			return p.Links
		}
	}
	return nil
}

// used returns the name of the link in use, or "" if several are.
func used(c *Comms, id raft.NodeID) string {
	for _, pl := range linksTo(c, id) {
		if pl.Used {
			return pl.Link
		}
	}
	return ""
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestTheFirstLinkIsUsed(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		p := newPair(t, newCable("0", 20*time.Millisecond), newCable("1", time.Millisecond))
		pass(5 * time.Second)
		if got := used(p.leader, bob); got != "0" {
			t.Errorf("link %q is used: %+v", got, linksTo(p.leader, bob))
		}
		p.silence()
		pass(10 * time.Second)
		if _, _, n := p.silence(); n[1] > 23 {
			t.Errorf("20 heartbeats arrived as %d messages", n[1])
		}
		p.end()
	})
}

// A link can break in one or both directions. In each case, both devices get messages again
// within an election timeout. The link is used again after its repair.
func TestALinkBreaks(t *testing.T) {
	testenv.Slow(t)
	for name, cut := range map[string][][2]raft.NodeID{
		"both ways":    {{alice, bob}, {bob, alice}},
		"the way to":   {{alice, bob}},
		"the way back": {{bob, alice}},
	} {
		for _, after := range []time.Duration{0, 10, 200, 490} {
			testenv.Bubble(t, func(t *testing.T) {
				first, second := newCable("0", time.Millisecond), newCable("1", 10*time.Millisecond)
				p := newPair(t, first, second)
				pass(10*time.Second + after*time.Millisecond)
				if got := used(p.leader, bob); got != "0" {
					t.Fatalf("at first %q is used", got)
				}
				p.silence()
				for _, way := range cut {
					first.setCut(way[0], way[1], true)
				}
				pass(5 * time.Second)
				leader, follower, _ := p.silence()
				if leader >= election || follower >= election {
					t.Errorf("%s: for %v nothing was heard of the leader, for %v nothing of the follower", name, leader, follower)
				}
				if got := used(p.leader, bob); got != "1" {
					t.Errorf("%s: while it is cut %q is used: %+v", name, got, linksTo(p.leader, bob))
				}
				pass(time.Hour)
				p.silence()
				for _, way := range cut {
					first.setCut(way[0], way[1], false)
				}
				pass(2 * maxRepairPause)
				leader, follower, _ = p.silence()
				if got := used(p.leader, bob); got != "0" {
					t.Errorf("%s: when it is mended %q is used: %+v", name, got, linksTo(p.leader, bob))
				}
				if leader >= election || follower >= election {
					t.Errorf("%s: the way back to it cost a silence of %v and %v", name, leader, follower)
				}
				p.end()
			})
		}
	}
}

// While no link works, messages go over all links. The first one that works again is used
// immediately.
func TestAllLinksBreak(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		first, second := newCable("0", time.Millisecond), newCable("1", 10*time.Millisecond)
		p := newPair(t, first, second)
		pass(5 * time.Second)
		for _, c := range []*cable{first, second} {
			c.setCut(alice, bob, true)
			c.setCut(bob, alice, true)
		}
		pass(time.Minute)
		p.silence()
		second.setCut(alice, bob, false)
		second.setCut(bob, alice, false)
		pass(heartbeat + 30*time.Millisecond)
		if _, _, n := p.silence(); n[0] == 0 || n[1] == 0 {
			t.Errorf("within a heartbeat %d and %d messages arrived", n[0], n[1])
		}
		p.end()
	})
}

// The second link costs a few packets per minute, and none for a device without messages.
func TestProbesAreFew(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		first, second := newCable("0", time.Millisecond), newCable("1", 10*time.Millisecond)
		p := newPair(t, first, second)
		pass(time.Minute)
		before := second.count()
		const minutes = 60
		pass(minutes * time.Minute)
		if n := second.count() - before; n > 10*minutes || n < 2*minutes {
			t.Errorf("%d packets in %d minutes on the link that is not used", n, minutes)
		}
		close(p.stop)
		p.wg.Wait()
		pass(2 * activeTimeout)
		before = first.count() + second.count()
		pass(time.Hour)
		if n := first.count() + second.count() - before; n > 0 {
			t.Errorf("%d packets to a device without messages", n)
		}
		p.stop = make(chan struct{})
		p.end()
	})
}

func TestAJoinGoesOverAllLinks(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		first, second := newCable("0", time.Millisecond), newCable("1", time.Millisecond)
		a, b := join(t, alice, first, second), join(t, bob, first, second)
		pass(time.Second)
		a.Send(raft.Message{From: alice, Body: raft.Join{Name: "pi"}})
		pass(10 * time.Millisecond)
		if n := len(b.Received()); n != 2 {
			t.Errorf("it arrived %d times", n)
		}
		a.Close()
		b.Close()
	})
}

// One link works in one direction only, and the other link in the opposite direction.
func TestOneWayEach(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		first, second := newCable("0", time.Millisecond), newCable("1", 10*time.Millisecond)
		p := newPair(t, first, second)
		pass(10 * time.Second) // a new session needs both directions
		first.setCut(bob, alice, true)
		second.setCut(alice, bob, true)
		pass(2 * probeInterval) // the time in which both devices detect it
		p.silence()
		pass(10 * time.Minute)
		if leader, follower, _ := p.silence(); leader >= election || follower >= election {
			t.Errorf("for %v nothing was heard of the leader, for %v nothing of the follower", leader, follower)
		}
		p.end()
	})
}

// Packets from a device arrive over a link that no longer works in the other direction. The
// link is not used again, even if many packets arrive.
func TestHeardOverADeafLink(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		first, second := newCable("0", time.Millisecond), newCable("1", 10*time.Millisecond)
		p := newPair(t, first, second)
		pass(10 * time.Second)
		first.setCut(alice, bob, true)
		p.wg.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for {
				p.follower.sendControl(alice, control{link: p.follower.links[0], packet: appendProbe(nil, kindEcho, 1, probeLen)})
				select {
				case <-tick.C:
				case <-p.stop:
					return
				}
			}
		})
		p.silence()
		pass(2 * time.Second)
		if leader, _, _ := p.silence(); leader >= election {
			t.Errorf("for %v nothing was heard of the leader", leader)
		}
		pass(10 * time.Minute)
		if leader, _, _ := p.silence(); leader > heartbeat+20*time.Millisecond {
			t.Errorf("later for %v nothing was heard of the leader", leader)
		}
		p.end()
	})
}

func TestNewSaysWhatIsWrong(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"no link":           func(c *Config) { c.Links = nil },
		"no answer timeout": func(c *Config) { c.AnswerTimeout = 0 },
		"many links":        func(c *Config) { c.Links = make([]Link, maxLinks+1) },
	} {
		cfg := Config{Key: privateKey(bob), Cluster: "test", Invitation: testKey.Text(), Links: []Link{newCable("0", 0).end(bob)}, AnswerTimeout: time.Second}
		change(&cfg)
		if _, err := New(cfg); err == nil || !bytes.Contains([]byte(err.Error()), []byte(fmt.Sprint(maxLinks))) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
