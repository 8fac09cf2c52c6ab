package comms

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

func TestBadDatagramsAreDroppedAndCounted(t *testing.T) {
	b := listen(t, bob)
	d := newDevice(t, alice)
	d.settle(b)
	good := message(t, note(alice, bob, 1))
	repeated := d.sealed(bob, good)
	d.write(b, repeated)

	flipped := d.sealed(bob, good)
	flipped[len(flipped)-1]++
	mine, _ := b.sealer().Seal(nil, "", good)
	version := d.sealed(bob, good)
	version[0] = 99
	large := make([]byte, 2000)
	for reason, datagrams := range map[string][][]byte{
		"too_short":  {nil, {1}, bytes.Repeat([]byte{1}, seal.Overhead-1)},
		"version":    {make([]byte, 100), version, make([]byte, 9000)},
		"invitation": {otherInvitation(t)},
		"auth":       {flipped, flipped[:len(flipped)-1]},
		"replay":     {repeated, repeated},
		"no_session": {bytes.Repeat([]byte{1}, 100)},
		"old_boot":   {helloOf(t, b, newSealer(t, testKey, alice, 0))},
		"not_for_us": {d.sealed(carol, good), d.sealed(bob, message(t, note(alice, carol, 1)))},
		"own":        {mine},
		"malformed": {
			d.sealed(bob, []byte{0}), d.sealed(bob, []byte{kindMessage}), d.sealed(bob, []byte{kindFragment}),
			d.sealed(bob, []byte{kindMissing}), d.sealed(bob, []byte{kindWhereIs}), d.sealed(bob, []byte{kindAddress}), d.sealed(bob, []byte{99}),
			d.sealed(bob, append([]byte{kindTold}, make([]byte, MaxTold+1)...)),
			d.sealed(bob, good[:len(good)-1]), d.sealed(bob, append(bytes.Clone(good), 0)),
		},
		"forged_sender":      {d.sealed(bob, message(t, note(carol, bob, 1)))},
		"duplicate_fragment": {d.sealed(bob, appendFragment(nil, 1, 0, fragmentData, large)), d.sealed(bob, appendFragment(nil, 1, 0, fragmentData, large))},
	} {
		before := b.Stats().Dropped
		for _, datagram := range datagrams {
			d.write(b, datagram)
		}
		d.settle(b)
		after := b.Stats().Dropped
		want := uint64(len(datagrams))
		if reason == "duplicate_fragment" {
			want--
		}
		if after[reason] != before[reason]+want {
			t.Errorf("%s: %d counted, want %d", reason, after[reason]-before[reason], want)
		}
		delete(after, reason)
		delete(before, reason)
		if !maps.Equal(after, before) {
			t.Errorf("%s: other counts changed from %v to %v", reason, before, after)
		}
	}
}

// otherInvitation returns an introduction with another invitation, whose key ID also differs.
func otherInvitation(t testing.TB) []byte {
	t.Helper()
	ours, _ := newSealer(t, testKey, newID(), 1).Seal(nil, "", nil)
	for {
		p, _ := newSealer(t, seal.NewKey(), newID(), 1).Seal(nil, "", nil)
		if p[1] != ours[1] {
			return p
		}
	}
}

// helloOf returns the first packet of a handshake with another device.
func helloOf(t testing.TB, with *Comms, s *seal.Sealer) []byte {
	t.Helper()
	introduction, err := s.Seal(nil, with.self, []byte{kindTold})
	if err != nil {
		t.Fatal(err)
	}
	in := s.Receive(with.sealer().Receive(introduction).Replies[0])
	return in.Replies[0]
}

func TestRandomDatagramsBreakNothing(t *testing.T) {
	b := listen(t, bob)
	d := newDevice(t, alice)
	random := rand.New(rand.NewPCG(1, 1))
	chacha := rand.NewChaCha8([32]byte{1})
	for i := range 2000 {
		junk := make([]byte, random.IntN(maxPlain+1))
		chacha.Read(junk)
		switch i % 3 {
		case 0: // without encryption
			d.write(b, junk)
		case 1: // from a member
			if len(junk) > 0 {
				junk[0] %= 7
			}
			d.send(b, junk)
		case 2: // with a plausible header
			p := d.sealed(bob, junk)
			p[random.IntN(len(p))] ^= 1 << random.IntN(8)
			d.write(b, p)
		}
		if i%50 == 0 {
			d.settle(b)
		}
	}
	d.settle(b)
}

func TestStrangersAreToldOnceAndTakeNoMemory(t *testing.T) {
	var log lines
	b := listen(t, bob, withLogger(slog.New(slog.NewTextHandler(&log, nil))))
	d := newDevice(t, alice)
	d.settle(b)
	stranger := newDevice(t, carol)
	p := otherInvitation(t)
	const flood = 3000
	for i := range flood {
		binary.BigEndian.PutUint32(p[16:], uint32(i)) // a different sender each time
		stranger.write(b, p)
		if i%100 == 99 {
			stranger.settle(b)
		}
	}
	stats := b.Stats()
	if stats.Dropped["invitation"] != flood {
		t.Errorf("%d of %d counted", stats.Dropped["invitation"], flood)
	}
	if s := stats.LastStranger; s.From != stranger.addr().String() || !errors.Is(s.Reason, seal.ErrInvitation) || s.Ago < 0 || s.Ago > testTimeout {
		t.Errorf("last stranger %+v", s)
	}
	if n := strings.Count(log.String(), "\n"); n != 1 || !strings.Contains(log.String(), stranger.addr().String()) {
		t.Errorf("%d log lines:\n%s", n, log.String())
	}
	if n := len(b.Peers()); n != 2 {
		t.Errorf("%d devices in the address book", n)
	}
}

func TestHintsAreBounded(t *testing.T) {
	a := listen(t, alice)
	b := newDevice(t, bob)
	b.settle(a)
	for i := range 1000 {
		id := raft.NodeIDFrom([10]byte{9, byte(i >> 8), byte(i)})
		for j := range byte(20) {
			a.AddAddresses(id, []netip.AddrPort{netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 9, 9, j}), 9)})
		}
	}
	a.mu.Lock()
	for _, p := range a.peers {
		if len(p.candidates) > maxCandidates {
			t.Errorf("%d candidate addresses of one device", len(p.candidates))
		}
	}
	n := len(a.peers)
	a.mu.Unlock()
	if n != maxPeers {
		t.Errorf("%d devices in the address book, want %d", n, maxPeers)
	}
	// Invented devices must neither keep a real device out nor remove one.
	c := newDevice(t, carol)
	c.settle(a)
	a.Send(note(alice, carol, 1))
	a.Send(note(alice, bob, 2))
	c.receive()
	b.receive()
}

func TestUnusableHintsAreIgnored(t *testing.T) {
	a := listen(t, alice)
	a.AddAddresses(bob, append(addrs("0.0.0.0:1", "[::]:1", "224.0.0.251:5353", "[ff02::fb]:5353", "255.255.255.255:1", "1.2.3.4:0"), netip.AddrPort{}))
	a.AddAddresses("bad", addrs("1.2.3.4:5"))
	a.AddAddresses(alice, addrs("1.2.3.4:5"))
	a.AddAddresses(carol, addrs("[::ffff:1.2.3.4]:5", "1.2.3.4:5"))
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.peers) != 2 || len(a.peers[bob].candidates) != 0 || len(a.peers[carol].candidates) != 1 {
		t.Errorf("bob %+v, carol %+v, %d devices", a.peers[bob], a.peers[carol], len(a.peers))
	}
}

func TestLargeMessagesAreTakenOnlyWhileFewWait(t *testing.T) {
	b := listen(t, bob)
	d := newDevice(t, alice)
	whole, err := wire.AppendMessage(nil, large(alice, bob, 1<<20, 1))
	if err != nil {
		t.Fatal(err)
	}
	d.settle(b)
	fit := maxReceivedBytes / len(whole)
	for range fit + 3 {
		b.deliver(b.addressed, alice, whole, false, time.Now())
	}
	if len(b.received) != fit {
		t.Errorf("%d messages wait", len(b.received))
	}
	receive(t, b)
	if reason := b.deliver(b.addressed, alice, whole, false, time.Now()); reason != noDrop {
		t.Errorf("after a message was read: %s", reason)
	}
}

// Incomplete messages are removed after a time, and then no timer runs.
func TestUnfinishedMessagesEnd(t *testing.T) {
	testenv.Slow(t)
	b := listen(t, bob)
	d := newDevice(t, alice)
	d.send(b, appendFragment(nil, 1, 0, fragmentData, make([]byte, 5000)))
	for range maxRequests {
		d.receiveKind(kindMissing)
	}
	end := time.After(testTimeout)
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for b.Stats().Dropped["incomplete"] == 0 {
		select {
		case <-again.C:
		case <-end:
			t.Fatalf("never given up: %+v", b.Stats())
		}
	}
	if n := len(b.reassembler.incomplete); n != 0 {
		t.Errorf("%d messages are left", n)
	}
}

// Announcements of devices that do not exist do not make this device flood the network.
// Searches and probes recur with time, so the count needs a virtual clock.
func TestInventedDevicesCauseFewPackets(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c, err := New(Config{
			Key: privateKey(alice), Boot: 1, Cluster: "test", Invitation: testKey.Text(), AnswerTimeout: time.Second,
			Links: []Link{make(blackHole)},
		})
		if err != nil {
			t.Fatal(err)
		}
		const invented = 300
		for i := range invented {
			id := newID()
			c.AddAddresses(id, []netip.AddrPort{netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(1+i))})
			c.Send(raft.Message{From: alice, To: id, Body: raft.Join{}})
			synctest.Wait()
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		if n := c.Stats().SentPackets; n == 0 || n > 3*invented {
			t.Errorf("%d packets for %d devices", n, invented)
		}
	})
}

// blackHole is a link with addresses that loses every packet.
type blackHole chan struct{}

func (blackHole) Name() string                                   { return "black hole" }
func (blackHole) MaxPacket() int                                 { return maxPlain + seal.Overhead }
func (blackHole) Addressed() bool                                { return true }
func (blackHole) Send([]byte, raft.NodeID, netip.AddrPort) error { return nil }

func (b blackHole) Receive(func([]byte, netip.AddrPort) bool, func(raft.NodeID, netip.AddrPort)) error {
	<-b
	return net.ErrClosed
}

func (b blackHole) Close() error {
	close(b)
	return nil
}
