package seal

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/identity"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// device is a Sealer with its trust.
type device struct {
	*Sealer
	*Trust
	private  [identity.KeyLen]byte
	id       raft.NodeID
	boot     uint64
	received []string // plaintexts that arrived
	refused  []error
}

var invitation = NewKey()

func newDevice(t testing.TB, k Key) *device {
	t.Helper()
	d := &device{private: identity.New()}
	var err error
	if d.Trust, err = NewTrust(d.private, "test", k); err != nil {
		t.Fatal(err)
	}
	d.id = d.Self()
	d.restart()
	return d
}

// restart creates the Sealer of the next boot.
func (d *device) restart() {
	d.boot++
	d.Sealer = New(d.Trust, d.boot)
}

// network delivers packets between devices immediately, and records them.
type network struct {
	t        testing.TB
	all      []*device
	recorded [][]byte
	packets  int
	lose     func(packet []byte) bool
}

func newNetwork(t testing.TB, all ...*device) *network { return &network{t: t, all: all} }

// carry delivers a packet to one device or to all, and then delivers the replies.
func (n *network) carry(from *device, to raft.NodeID, packet []byte) {
	n.t.Helper()
	if len(packet) == 0 {
		return
	}
	n.packets++
	n.recorded = append(n.recorded, bytes.Clone(packet))
	if n.lose != nil && n.lose(packet) {
		return
	}
	for _, d := range n.all {
		if d == from || to != "" && d.id != to {
			continue
		}
		cause := len(packet)
		in := d.Receive(bytes.Clone(packet))
		if in.Err != nil {
			d.refused = append(d.refused, in.Err)
		}
		if in.Plain != nil {
			d.received = append(d.received, string(in.Plain))
		}
		if in.From == "" && !in.Routed && (len(in.Replies) > 1 || len(in.Replies) == 1 && len(in.Replies[0]) > cause) {
			n.t.Errorf("a packet of kind %d and %d bytes draws %d replies, the first of %d bytes", packet[0], cause, len(in.Replies), len(in.Replies[0]))
		}
		for _, r := range in.Replies {
			n.carry(d, from.id, r)
		}
	}
}

func (n *network) send(from *device, to raft.NodeID, text string) {
	n.t.Helper()
	packet, err := from.Seal(nil, to, []byte(text))
	if err != nil {
		n.t.Fatal(err)
	}
	n.carry(from, to, packet)
}

func (n *network) wantReceived(d *device, texts ...string) {
	n.t.Helper()
	if len(d.received) != len(texts) {
		n.t.Fatalf("%q arrived, want %q; refused: %v", d.received, texts, d.refused)
	}
	for i := range texts {
		if d.received[i] != texts[i] {
			n.t.Fatalf("%q arrived, want %q", d.received, texts)
		}
	}
	d.received = nil
}

func TestFirstPacketArrives(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b)
	n.send(a, b.id, "one")
	n.wantReceived(b, "one")
	n.packets = 0
	n.send(a, b.id, "two")
	n.send(b, a.id, "three")
	n.wantReceived(b, "two")
	n.wantReceived(a, "three")
	if n.packets != 2 {
		t.Errorf("two packets of a session need %d", n.packets)
	}
	packet, _ := a.Seal([]byte("x"), b.id, []byte("four"))
	if len(packet) != 1+4+Overhead || packet[0] != 'x' {
		t.Errorf("a packet of %d bytes", len(packet))
	}
}

// Over MQTT, the longest message of Raft has many long fragments. They all wait for the session, because
// none of them is sent again.
func TestLongFirstMessageArrives(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	const size = 64 << 10
	var first []byte
	count := 0
	for sent := 0; sent < wire.MaxMessage; sent += size {
		packet, err := a.Seal(nil, b.id, make([]byte, size))
		if err != nil {
			t.Fatal(err)
		}
		first = append(first, packet...)
		count++
	}
	newNetwork(t, a, b).carry(a, b.id, first)
	if len(b.received) != count {
		t.Errorf("%d of %d fragments arrived", len(b.received), count)
	}
}

// An introduction goes to several addresses of a device. The first answer starts a handshake,
// and further answers do not replace it.
func TestCopiesOfAnIntroduction(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	packet, err := a.Seal(nil, b.id, []byte("one"))
	if err != nil {
		t.Fatal(err)
	}
	first, second := b.Receive(bytes.Clone(packet)), b.Receive(bytes.Clone(packet))
	hello := a.Receive(first.Replies[0])
	if again := a.Receive(second.Replies[0]); len(hello.Replies) != 1 || len(again.Replies) != 0 {
		t.Errorf("%d replies to the first, %d to the second", len(hello.Replies), len(again.Replies))
	}
}

func TestAPacketToAllReachesEachOnce(t *testing.T) {
	a, b, c := newDevice(t, invitation), newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b, c)
	n.send(a, b.id, "hello")
	n.wantReceived(b, "hello")
	n.send(a, "", "join")
	n.wantReceived(b, "join")
	n.wantReceived(c, "join")
	n.send(a, "", "again")
	n.wantReceived(b, "again")
	n.wantReceived(c, "again")
}

// The packets of a member are accepted without the newest invitation. The packets of another
// device are not.
func TestMembersNeedNoInvitation(t *testing.T) {
	a, b, stranger := newDevice(t, invitation), newDevice(t, NewKey()), newDevice(t, NewKey())
	n := newNetwork(t, a, b, stranger)
	n.send(b, a.id, "lost")
	n.wantReceived(a)
	a.SetMembers([]raft.NodeID{a.id, b.id})
	b.SetMembers([]raft.NodeID{a.id, b.id})
	b.restart()
	n.send(b, a.id, "one")
	n.wantReceived(a, "one")
	n.send(a, b.id, "two")
	n.wantReceived(b, "two")
	a.refused = nil
	n.send(stranger, a.id, "let me in")
	n.send(stranger, "", "let me in")
	n.wantReceived(a)
	for _, err := range a.refused {
		if !errors.Is(err, ErrInvitation) && !errors.Is(err, ErrAuth) {
			t.Error(err)
		}
	}
	if len(a.refused) != 2 || len(a.contacts) != 1 {
		t.Errorf("%d packets were refused, %d devices are remembered", len(a.refused), len(a.contacts))
	}
}

// All packets of a blocked device are refused, in an old and in a new session, although the
// device is a member and has the invitation.
func TestBlocked(t *testing.T) {
	a, thief := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, thief)
	n.send(thief, a.id, "one")
	n.wantReceived(a, "one")
	a.SetMembers([]raft.NodeID{a.id, thief.id})
	a.SetBlocked([]raft.NodeID{thief.id})
	thief.received = nil
	for range 3 {
		n.send(thief, a.id, "two")
		n.send(thief, "", "three")
		n.send(a, thief.id, "four")
		thief.restart()
	}
	n.wantReceived(a)
	n.wantReceived(thief)
	a.SetBlocked(nil)
	n.send(thief, a.id, "five")
	n.wantReceived(a, "five")
}

// A new invitation shuts out the devices that were accepted by the old one, but no members.
func TestNewInvitation(t *testing.T) {
	a, member, guest := newDevice(t, invitation), newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, member, guest)
	n.send(member, a.id, "one")
	n.send(guest, a.id, "two")
	n.wantReceived(a, "one", "two")
	a.SetMembers([]raft.NodeID{a.id, member.id})
	member.SetMembers([]raft.NodeID{a.id, member.id})
	if err := a.SetInvitation(NewKey()); err != nil {
		t.Fatal(err)
	}
	n.send(member, a.id, "three")
	n.send(guest, a.id, "four")
	guest.restart()
	n.send(guest, a.id, "five")
	n.wantReceived(a, "three")
}

// No recorded packet is accepted again: not in its session, not after a restart of either
// device, and not on another link.
func TestRecordings(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b)
	for _, text := range []string{"one", "two", "three"} {
		n.send(a, b.id, text)
		n.send(b, a.id, text)
	}
	n.send(a, "", "four")
	n.wantReceived(b, "one", "two", "three", "four")
	recorded := n.recorded
	replay := func(when string, s *Sealer) {
		t.Helper()
		for range 2 {
			for _, packet := range recorded {
				in := s.Receive(bytes.Clone(packet))
				if in.From != "" || in.Plain != nil {
					t.Errorf("%s: a recorded packet of kind %d is taken", when, packet[0])
				}
			}
		}
	}
	replay("in the session", b.Sealer)
	replay("on another link", New(b.Trust, b.boot))
	b.restart()
	replay("after a restart", b.Sealer)
	n.send(b, a.id, "here again")
	n.send(a, b.id, "five")
	n.wantReceived(b, "five")
	replay("after a restart and contact", b.Sealer)
}

// The first packet after a restart of its receiver makes a new session.
func TestReceiverRestarts(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, b := newDevice(t, invitation), newDevice(t, invitation)
		n := newNetwork(t, a, b)
		n.send(a, b.id, "one")
		n.wantReceived(b, "one")
		<-time.After(2 * silentAfter) // in virtual time
		b.restart()
		n.send(a, b.id, "two")
		n.send(a, b.id, "three")
		n.wantReceived(b, "three")
	})
}

func TestLostHandshakesAreRepeated(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		for _, kind := range []byte{kindHello, kindAnswer, kindIntroduction} {
			a, b := newDevice(t, invitation), newDevice(t, invitation)
			n := newNetwork(t, a, b)
			lost := 0
			n.lose = func(packet []byte) bool {
				if packet[0] == kind && lost < 3 {
					lost++
					return true
				}
				return false
			}
			for i := 0; len(b.received) == 0; i++ {
				if i == 100 {
					t.Fatalf("kind %d: nothing arrives", kind)
				}
				n.send(a, b.id, "x")
				<-time.After(100 * time.Millisecond) // in virtual time
			}
		}
	})
}

// Two devices begin a session although each packet needs longer than the pause between two hellos.
func TestSlowLink(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const delay, step = 1300 * time.Millisecond, 100 * time.Millisecond
		a, b := newDevice(t, invitation), newDevice(t, invitation)
		type inFlight struct {
			to     *device
			packet []byte
			at     time.Time
		}
		var link []inFlight
		send := func(to *device, packet []byte) {
			if len(packet) > 0 {
				link = append(link, inFlight{to, packet, time.Now().Add(delay)})
			}
		}
		for tick := range 150 {
			if tick%5 == 0 {
				packet, err := a.Seal(nil, b.id, []byte("beat"))
				if err != nil {
					t.Fatal(err)
				}
				send(b, packet)
			}
			for len(link) > 0 && !link[0].at.After(time.Now()) {
				to, in := link[0].to, link[0].to.Receive(link[0].packet)
				link = link[1:]
				if in.Plain != nil {
					return
				}
				for _, r := range in.Replies {
					send(map[*device]*device{a: b, b: a}[to], r)
				}
			}
			<-time.After(step)
		}
		t.Error("no message has arrived after 15 s")
	})
}

// Both devices start a handshake at the same time, and both packets arrive.
func TestBothBegin(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b)
	fromA, _ := a.Seal(nil, b.id, []byte("a"))
	fromB, _ := b.Seal(nil, a.id, []byte("b"))
	n.carry(a, b.id, fromA)
	n.carry(b, a.id, fromB)
	n.wantReceived(a, "b")
	n.wantReceived(b, "a")
	n.send(a, b.id, "c")
	n.send(b, a.id, "d")
	n.wantReceived(a, "d")
	n.wantReceived(b, "c")
}

// The keys are replaced about once per hour without a lost packet, and old keys are removed.
func TestKeysAreRenewed(t *testing.T) {
	testenv.BubbleFor(t, 48*time.Hour, func(t *testing.T) {
		a, b := newDevice(t, invitation), newDevice(t, invitation)
		n := newNetwork(t, a, b)
		hellos := 0
		n.lose = func(packet []byte) bool {
			if packet[0] == kindHello {
				hellos++
			}
			return false
		}
		const hours = 24
		for range hours * 60 {
			n.send(a, b.id, "x")
			n.send(b, a.id, "y")
			n.wantReceived(a, "y")
			n.wantReceived(b, "x")
			<-time.After(time.Minute) // in virtual time
		}
		if hellos < hours-2 || hellos > hours+2 {
			t.Errorf("%d handshakes in %d hours", hellos, hours)
		}
		if len(a.sessions) > 2 || len(b.sessions) > 2 {
			t.Errorf("%d and %d sessions are remembered", len(a.sessions), len(b.sessions))
		}
	})
}

// A device learns that it runs on an old copy of its storage.
func TestSuperseded(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b)
	old := New(a.Trust, a.boot)
	a.restart()
	n.send(a, b.id, "one")
	n.wantReceived(b, "one")
	a.Sealer = old
	n.send(a, b.id, "two")
	n.wantReceived(b)
	select {
	case <-a.Superseded():
	default:
		t.Error("the copy is not told")
	}
	select {
	case <-b.Superseded():
		t.Error("the other device thinks that it is a copy")
	default:
	}
}

// Another device, such as a stolen one, cannot convince this device that it is a copy.
func TestInventedBoot(t *testing.T) {
	a, thief := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, thief)
	n.send(a, thief.id, "one")
	thief.Sealer = New(thief.Trust, 2)
	p := thief.peerOf(a.self, time.Now())
	p.boot, p.runs = 99, []run{{id: 1}}
	a.restart()
	n.send(a, thief.id, "two")
	select {
	case <-a.Superseded():
		t.Error("the device believes that it is a copy")
	default:
	}
}

// A device that is blocked during a handshake cannot complete it.
func TestBlockedDuringAHandshake(t *testing.T) {
	a, thief := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, thief)
	n.send(thief, a.id, "one")
	a.restart()
	hello, err := a.Seal(nil, thief.id, []byte("two"))
	if err != nil || hello[0] != kindHello {
		t.Fatalf("%v, %v", hello, err)
	}
	answer := thief.Receive(hello).Replies[0]
	a.SetBlocked([]raft.NodeID{thief.id})
	if in := a.Receive(answer); !errors.Is(in.Err, ErrBlocked) || in.From != "" || in.Replies != nil {
		t.Errorf("%+v", in)
	}
}

// A stranger that saw a hello can forge an answer. The check must not cost a small device much
// time.
func TestForgedHandshakesAreCheap(t *testing.T) {
	counted := countMultiplications(t)
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b)
	n.send(b, a.id, "one")
	a.restart()
	hello, err := a.Seal(nil, b.id, []byte("two"))
	if err != nil {
		t.Fatal(err)
	}
	answer := b.Receive(bytes.Clone(hello)).Replies[0]
	*counted = 0
	for _, packet := range [][]byte{hello, answer} {
		packet[len(packet)-1]++
	}
	if in := a.Receive(answer); !errors.Is(in.Err, ErrAuth) || *counted != 0 {
		t.Errorf("a forged answer: %v, %d computations", in.Err, *counted)
	}
	if in := b.Receive(hello); !errors.Is(in.Err, ErrAuth) || *counted != 0 {
		t.Errorf("a forged hello: %v, %d computations", in.Err, *counted)
	}
}

// The memory of a Sealer is limited, even if its owner sends to many devices.
func TestSealerIsBounded(t *testing.T) {
	a := newDevice(t, invitation)
	for i := range 3 * maxPeers {
		id := raft.NodeIDFrom([10]byte{9, byte(i), byte(i >> 8)})
		for range 2 * maxPending {
			if _, err := a.Seal(nil, id, make([]byte, 1000)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := a.Seal(nil, "", make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
	}
	held := 0
	for _, p := range a.peers {
		if len(p.pending) > maxPending {
			t.Errorf("%d packets wait for one device", len(p.pending))
		}
		for _, h := range p.pending {
			held += len(h.plain)
		}
	}
	if len(a.peers) > maxPeers || held != a.pendingBytes || held > maxPendingBytes || len(a.broadcasts) > maxPending {
		t.Errorf("%d devices, %d bytes wait, %d are counted", len(a.peers), held, a.pendingBytes)
	}
}

// The number of stored public keys is limited, even if an attacker has the invitation.
func TestContactsAreBounded(t *testing.T) {
	a := newDevice(t, invitation)
	for range maxContacts + 10 {
		if _, _, err := a.addContact(identity.New(), a.introduction(allDevices, 0)); err != nil {
			t.Fatal(err)
		}
	}
	if len(a.contacts) != maxContacts {
		t.Errorf("%d devices are remembered", len(a.contacts))
	}
}

func TestNewTrustSaysWhatIsWrong(t *testing.T) {
	for _, c := range []struct {
		private [identity.KeyLen]byte
		cluster string
		k       Key
	}{{cluster: "x", k: invitation}, {private: identity.New(), k: invitation}, {private: identity.New(), cluster: "x"}} {
		if _, err := NewTrust(c.private, c.cluster, c.k); err == nil {
			t.Errorf("%q is accepted", c.cluster)
		}
	}
}

// A packet with one changed byte is refused, and no bytes cause a panic.
func TestDamagedPackets(t *testing.T) {
	a, b := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, b)
	n.send(a, b.id, "one")
	n.send(a, b.id, "two")
	for _, packet := range n.recorded {
		for i := range packet {
			damaged := bytes.Clone(packet)
			damaged[i] ^= 0x40
			for _, d := range []*device{a, b} {
				if in := d.Receive(damaged); in.From != "" {
					t.Errorf("a packet of kind %d with another byte %d is taken", packet[0], i)
				}
			}
			b.Receive(packet[:i])
		}
	}
}

func FuzzReceive(f *testing.F) {
	a, b := newDevice(f, invitation), newDevice(f, invitation)
	n := newNetwork(f, a, b)
	n.send(a, b.id, "one")
	n.send(a, "", "two")
	for _, packet := range n.recorded {
		f.Add(packet)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		length := len(packet)
		if in := b.Receive(packet); in.From != "" {
			t.Errorf("a packet of %d bytes is taken", length)
		} else if !in.Routed && len(in.Replies) > 0 && len(in.Replies[0]) > length {
			t.Errorf("%d bytes draw %d", length, len(in.Replies[0]))
		}
	})
}
