package comms

import (
	"bytes"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// awaitFlow returns when a sends pieces to b.
func awaitFlow(t testing.TB, a, b *Comms) {
	t.Helper()
	for accepted := false; !accepted; {
		for n := range uint64(5) { // the network may lose some
			b.sendControl(a.self, control{link: b.addressed, packet: []byte{kindOffer, offerAsks}})
			b.Send(note(b.self, a.self, n))
		}
		receive(t, a)
		a.mu.Lock()
		accepted = a.peers[b.self].takesFlow
		a.mu.Unlock()
	}
}

func heartbeatAfter(prev raft.Index) raft.Message {
	return raft.Message{From: alice, To: bob, Term: 1, Body: raft.AppendRequest{PrevIndex: prev, PrevTerm: 1, Commit: prev}}
}

func patient(s *setup) { s.AnswerTimeout = time.Hour }

func TestNewSessionStartsFlows(t *testing.T) {
	a := listen(t, alice)
	b := listen(t, bob, withSeeds(local(a).String()), func(s *setup) { s.Posted = func(raft.NodeID, []byte) {} })
	b.SetMembers([]raft.NodeID{alice, bob})
	b.AddAddresses(alice, addrs(local(a).String()))
	b.Send(note(bob, alice, 1))
	receiveNote(t, a, 1)
	if _, err := a.Ping(t.Context(), bob, false); err != nil { // the offer leaves before the echo
		t.Fatal(err)
	}
	if !<-a.PostWithReceipt(bob, nil, make([]byte, 50_000)) {
		t.Errorf("the post was not acknowledged: %+v", a.Stats())
	}
}

func TestEntriesArriveInOrderOverABadNetwork(t *testing.T) {
	a, b := listen(t, alice, patient), listen(t, bob)
	between(t, a, b, &network{loss: 0.1, double: 0.1, reorder: 0.1}, 1)
	awaitFlow(t, a, b)
	var want []raft.Message
	for i := range uint64(10) {
		want = append(want, large(alice, bob, 60_000, i), large(alice, bob, 10, i), heartbeatAfter(raft.Index(i+1)))
	}
	for _, m := range want {
		a.Send(m)
	}
	for _, m := range want {
		wantSame(t, receive(t, b), m)
	}
}

// offeringDevice returns a device that takes pieces from a, and acknowledges none.
func offeringDevice(t *testing.T, a *Comms) *device {
	d := newDevice(t, bob)
	d.send(a, []byte{kindOffer, offerAsks})
	d.settle(a)
	return d
}

func TestVotesAndLateHeartbeatsOvertakeAFlow(t *testing.T) {
	a := listen(t, alice, func(s *setup) { s.AnswerTimeout = time.Nanosecond })
	d := offeringDevice(t, a)
	a.Send(large(alice, bob, 100_000, 1))
	d.receiveKind(kindPiece)
	vote := raft.Message{From: alice, To: bob, Term: 1, Body: raft.VoteRequest{}}
	a.Send(vote)
	a.Send(heartbeatAfter(2))
	for _, want := range []raft.Message{vote, {From: alice, To: bob, Term: 1, Body: raft.AppendRequest{Commit: 2}}} {
		got, err := wire.DecodeMessage(d.receiveUnordered())
		if err != nil {
			t.Fatal(err)
		}
		wantSame(t, got, want)
	}
}

// receiveUnordered returns the next message to the device that has not waited in laneRaft.
func (d *device) receiveUnordered() []byte {
	for {
		switch _, plain := d.receive(); plain[0] {
		case kindMessage:
			return plain[1:]
		case kindPiece:
			if x, data, _ := parsePiece(plain); x.lane == laneUnordered {
				return data
			}
		}
	}
}

func TestLastPieceOfASnapshotStaysBehind(t *testing.T) {
	a := listen(t, alice, patient)
	d := offeringDevice(t, a)
	a.Send(large(alice, bob, 100_000, 1))
	d.receiveKind(kindPiece)
	members := &raft.Configuration{Members: []raft.Member{{ID: alice, Role: raft.Voter}}}
	a.Send(raft.Message{From: alice, To: bob, Term: 1, Body: raft.SnapshotRequest{Index: 1, Term: 1, Config: members, ConfigIndex: 1, Size: 1, Data: []byte{1}}})
	vote := raft.Message{From: alice, To: bob, Term: 1, Body: raft.VoteRequest{}}
	a.Send(vote)
	got, err := wire.DecodeMessage(d.receiveKind(kindMessage)[1:])
	if err != nil {
		t.Fatal(err)
	}
	wantSame(t, got, vote)
}

// The device restarts, and its new offer is lost.
func TestDeviceWithoutAnOfferGetsFragments(t *testing.T) {
	a := listen(t, alice)
	d := offeringDevice(t, a)
	receipt := a.PostWithReceipt(bob, nil, make([]byte, 5000))
	d.receiveKind(kindPiece)

	d.sealer = newSealer(t, testKey, bob, 2)
	d.handshake(a)
	if <-receipt {
		t.Error("the post counts as acknowledged")
	}
	receipt = a.PostWithReceipt(bob, []byte("head"), make([]byte, 5000))
	if f, _ := parseFragment(d.receiveKind(kindFragment)); !bytes.HasPrefix(f.data, []byte("\xffhead\x00")) || <-receipt {
		t.Errorf("the fragment %.10q, or a true receipt", f.data)
	}
}

func TestOffersAreLimited(t *testing.T) {
	const fragments = 12
	b := listen(t, bob)
	d := newDevice(t, alice)
	for i := range uint64(fragments) {
		d.send(b, appendFragment(nil, i, 0, fragmentData, make([]byte, 2000)))
	}
	d.send(b, appendWhereIs(nil, bob))
	offers := 0
	for _, plain := d.receive(); plain[0] != kindAddress; _, plain = d.receive() {
		if plain[0] == kindOffer {
			offers++
		}
	}
	if offers == 0 || offers > fragments/2 {
		t.Errorf("%d offers", offers)
	}
}

// An ack can be longer than its piece, so a copy from another address must not draw it there.
func TestAckGoesToTheConfirmedAddress(t *testing.T) {
	b := listen(t, bob)
	d, other := newDevice(t, alice), newDevice(t, carol)
	d.settle(b)
	p := piece{number: 5, wantsAck: true, size: fragmentData, total: 1}
	other.write(b, d.sealed(bob, append(appendPieceHeader(nil, p), postMarker)))
	if a, _ := parseAck(d.receiveKind(kindAck)); !a.has(5) {
		t.Errorf("%+v", a)
	}
}

func TestInvitedDeviceLeavesRoomForTheFlowsOfMembers(t *testing.T) {
	b := listen(t, bob)
	b.SetMembers([]raft.NodeID{alice, bob})
	begin := func(d *device, messages int) (stored int) {
		for i := range messages {
			p := piece{number: uint32(i), message: uint32(i), earlier: i, size: fragmentData, total: wire.MaxMessage}
			d.send(b, append(appendPieceHeader(nil, p), make([]byte, fragmentData)...))
		}
		d.settle(b)
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.peers[d.id].in.bytes
	}
	if stored := begin(newDevice(t, carol), 8); stored != maxInflowBytes/2 {
		t.Errorf("%d bytes of the invited device", stored)
	}
	if stored := begin(newDevice(t, alice), 8); stored != wire.MaxMessage {
		t.Errorf("%d bytes of the member", stored)
	}
}

// BenchmarkPosts sends posts of 128 KiB, 8 at a time. The processor time is that of both sides. The
// limited link needs root, and carries the acks too.
func BenchmarkPosts(b *testing.B) {
	b.Run("unlimited", benchmarkPosts)
	b.Run("100Mbit", func(b *testing.B) {
		ownNetwork(b, "tc qdisc add dev lo root tbf rate 100mbit burst 32kb latency 200ms")
		benchmarkPosts(b)
	})
}

func benchmarkPosts(b *testing.B) {
	places := make(chan struct{}, 8)
	from := listen(b, alice)
	to := listen(b, bob, func(s *setup) { s.Posted = func(raft.NodeID, []byte) { <-places } })
	to.SetMembers([]raft.NodeID{alice, bob})
	introduce(b, from, to)
	awaitFlow(b, from, to)
	data := make([]byte, 128<<10)
	b.SetBytes(int64(len(data)))
	b.ReportAllocs()
	before := processorTime(b)
	b.ResetTimer()
	for range b.N {
		places <- struct{}{}
		from.PostWithReceipt(bob, nil, data)
	}
	for range cap(places) {
		places <- struct{}{}
	}
	payload := float64(b.N) * float64(len(data))
	b.ReportMetric(float64(processorTime(b)-before)/payload, "cpu-ms/MB")
	b.ReportMetric(float64(from.Stats().SentBytes)/payload, "sent/payload")
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
