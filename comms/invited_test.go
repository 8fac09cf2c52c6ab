package comms

import (
	"net/netip"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// Devices with the invitation can have any number of IDs. They fill the address book, and
// a member must get a place all the same.
func TestInvitedDevicesDoNotKeepMembersOut(t *testing.T) {
	testenv.Slow(t)
	b := listen(t, bob)
	b.SetMembers([]raft.NodeID{alice, bob})
	for range maxPeers {
		newDevice(t, newID()).settle(b)
	}
	if n := len(b.Peers()); n != maxPeers {
		t.Fatalf("%d devices in the address book", n)
	}
	member := newDevice(t, alice)
	member.settle(b)
	b.Send(note(bob, alice, 1))
	if n := b.Stats().Dropped["too_many_peers"]; n != 0 {
		t.Fatalf("%d packets for or from a member had no place", n)
	}
	member.receive()
}

// Devices with the invitation fill the memory for incomplete messages. A large message of a
// member must arrive all the same.
func TestInvitedDevicesDoNotStopLargeMessages(t *testing.T) {
	testenv.Slow(t)
	b := listen(t, bob)
	b.SetMembers([]raft.NodeID{alice, bob})
	for range maxPeers / 2 {
		guest := newDevice(t, newID())
		for i := range uint64(maxAssemblies) {
			guest.send(b, appendFragment(nil, i, 0, fragmentData, make([]byte, maxAssemblyBytes/maxAssemblies)))
		}
		guest.settle(b)
	}
	a := listen(t, alice)
	introduce(t, a, b)
	want := large(alice, bob, 20_000, 1)
	a.Send(want)
	wantSame(t, receive(t, b), want)
}

// Anyone on the network can announce false addresses for a member. They must not replace
// the address at which the member was found before the restart.
func TestFalseAnnouncementsDoNotHideAMember(t *testing.T) {
	a, b := listen(t, alice), listen(t, bob)
	a.SetMembers([]raft.NodeID{alice, bob})
	a.Restore(Book{{ID: bob, Addrs: []netip.AddrPort{local(b)}}})
	for i := range uint16(2 * maxPeers) {
		forged := []netip.AddrPort{netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 9, 9, 9}), 1+i)}
		a.AddAddresses(bob, forged)
		a.AddAddresses(raft.NodeIDFrom([10]byte{9, byte(i >> 8), byte(i)}), forged)
	}
	again, end := time.NewTicker(100*time.Millisecond), time.After(testTimeout)
	defer again.Stop()
	for {
		a.Send(note(alice, bob, 1))
		select {
		case <-b.Received():
			return
		case <-again.C:
		case <-end:
			t.Fatalf("nothing arrives: %+v", a.Stats())
		}
	}
}
