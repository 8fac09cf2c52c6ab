package comms

import (
	"net/netip"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// Packets that were recorded before a restart of the receiver are refused after it, and do not
// change the address of their sender. New packets of the sender arrive.
func TestRecordedPacketsAfterARestart(t *testing.T) {
	testenv.Slow(t)
	before := listen(t, bob)
	d, thief := newDevice(t, alice), newDevice(t, carol)
	d.connect(before)
	var recorded [][]byte
	for i := range uint64(50) {
		recorded = append(recorded, d.sealed(bob, message(t, note(alice, bob, i))))
	}
	b := listen(t, bob, withBoot(2))
	for _, p := range recorded {
		thief.write(b, p)
	}
	thief.settle(b)
	if n := len(b.Peers()); n != 1 {
		t.Fatalf("%d devices are known by recordings: %+v", n-1, b.Peers())
	}
	if n := b.Stats().Dropped["no_session"]; n != uint64(len(recorded)) {
		t.Errorf("%d of %d counted", n, len(recorded))
	}
	d.settle(b)
	for _, p := range recorded {
		thief.write(b, p)
	}
	d.settle(b)
	for _, p := range b.Peers() {
		if p.ID == alice && p.Addr != d.addr() {
			t.Errorf("alice is at %v, not %v", p.Addr, d.addr())
		}
	}
}

// Two devices without a session exchange a message over the network, and the first message is
// not lost.
func TestFirstMessageOverTheNetwork(t *testing.T) {
	a, c := listen(t, alice), listen(t, carol)
	a.AddAddresses(carol, []netip.AddrPort{local(c)})
	want := note(alice, carol, 1)
	a.Send(want)
	wantSame(t, receive(t, c), want)
}

// Two followers exchange no messages. Each learns the new address of the other one from the
// leader.
func TestRefreshFindsWhoMoved(t *testing.T) {
	a, b, c := listen(t, alice), listen(t, bob), listen(t, carol)
	introduce(t, a, c)
	introduce(t, b, c)
	connect(t, a.self, a.sealer(), b.self, b.sealer())
	nowhere := newDevice(t, bob) // the old address of bob, which does not answer
	a.AddAddresses(bob, addrs(nowhere.addr().String()))
	for i, x := range []*Comms{a, b} {
		x.Send(note(x.self, carol, uint64(i)))
		receiveNote(t, c, uint64(i))
		c.Send(note(carol, x.self, uint64(i)))
		receiveNote(t, x, uint64(i))
	}
	end, again := time.After(testTimeout), time.NewTicker(50*time.Millisecond)
	defer again.Stop()
	for {
		a.Refresh([]raft.NodeID{alice, bob, carol}, time.Hour)
		for _, p := range a.Peers() {
			if p.ID == bob && p.Addr == local(b) {
				return
			}
		}
		select {
		case <-again.C:
		case <-end:
			t.Fatalf("%+v", a.Peers())
		}
	}
}

// A probe creates a session if there is no message to send.
func TestAProbeMakesASession(t *testing.T) {
	a, b := listen(t, alice), listen(t, bob)
	a.AddAddresses(bob, []netip.AddrPort{local(b)})
	if _, err := a.Ping(t.Context(), bob, false); err != nil {
		t.Error(err)
	}
}
