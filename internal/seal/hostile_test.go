package seal

import (
	"bytes"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// A stranger repeats the introductions of two members to each other from its own address.
// After an interruption of the network the members must still make a session.
func TestRepeatedIntroductionsDoNotStopASession(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, b := newDevice(t, invitation), newDevice(t, invitation)
		n := newNetwork(t, a, b)
		interrupted := true
		n.lose = func([]byte) bool { return interrupted }
		// Members are accepted by their public key, so the stranger needs no MAC.
		toA, toB := b.introduction(a.self, 0), a.introduction(b.self, 0)
		for _, d := range []*device{a, b} {
			d.SetMembers([]raft.NodeID{a.id, b.id})
		}
		for _, forged := range [][]byte{toA, toB} {
			clear(forged[introductionSigned:])
		}
		for i := range 100 { // about 10 seconds
			interrupted = i < 10
			for range 97 { // does not divide the pauses between handshakes
				a.Receive(bytes.Clone(toA)) // the stranger drops the replies
				b.Receive(bytes.Clone(toB))
				<-time.After(time.Millisecond) // in virtual time
			}
			n.send(a, b.id, "x")
			n.send(b, a.id, "y")
			if len(a.received) > 0 && len(b.received) > 0 {
				return
			}
		}
		t.Error("nothing arrives within 9 seconds after the interruption")
	})
}

// Devices with the invitation can have any number of keys. They must not end the sessions
// between members.
func TestInvitedDevicesDoNotEndSessionsOfMembers(t *testing.T) {
	a, member := newDevice(t, invitation), newDevice(t, invitation)
	n := newNetwork(t, a, member)
	a.SetMembers([]raft.NodeID{a.id, member.id})
	n.send(member, a.id, "one")
	n.wantReceived(a, "one")
	a.Sealer.mu.Lock()
	for i := range maxPeers {
		a.peerOf(deviceID{9, byte(i >> 8), byte(i)}, time.Now()) // as for an authentic hello
	}
	a.Sealer.mu.Unlock()
	a.received, a.refused = nil, nil
	n.send(member, a.id, "two")
	if a.refused != nil {
		t.Errorf("refused: %v", a.refused)
	}
	n.wantReceived(a, "two")
}

// A device that waits for its admission is heard again soon after it got the newest
// invitation, without a restart.
func TestNewInvitationOfAGuest(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, guest := newDevice(t, invitation), newDevice(t, invitation)
		n := newNetwork(t, a, guest)
		n.send(guest, a.id, "one")
		n.wantReceived(a, "one")
		next := NewKey()
		for _, d := range []*device{a, guest} {
			if err := d.SetInvitation(next); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			<-time.After(time.Second) // in virtual time
			n.send(guest, a.id, "two")
		}
		if len(a.received) == 0 {
			t.Errorf("nothing arrives within 10 seconds: %v", a.refused)
		}
	})
}

// All hellos of a device go to a false address. It still makes a session when a search finds the
// other device.
func TestHellosToAFalseAddress(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, b := newDevice(t, invitation), newDevice(t, invitation)
		n := newNetwork(t, a, b)
		n.lose = func(packet []byte) bool { return packet[0] == kindHello }
		for range 5 {
			<-time.After(pendingTimeout)
			n.send(a, b.id, "heartbeat")
		}
		n.lose = nil
		n.send(a, "", "search")
		n.wantReceived(b, "heartbeat", "search")
	})
}

// A stranger repeats an introduction. The answer to a hello over a slow link still counts.
func TestIntroductionsDisplaceNoHandshake(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, b := newDevice(t, invitation), newDevice(t, invitation)
		a.Receive(b.introduction(a.self, 0))
		b.Receive(a.introduction(b.self, 0))
		hello, err := a.Seal(nil, b.id, []byte("heartbeat"))
		if err != nil {
			t.Fatal(err)
		}
		for range 3 * maxHandshakes {
			<-time.After(minHelloPause)
			a.Receive(b.introduction(a.self, 0))
		}
		if got := len(a.peers[b.self].handshakes); got > 1+maxHandshakes {
			t.Errorf("%d handshakes are in progress", got)
		}
		n := newNetwork(t, a, b)
		n.carry(a, b.id, hello)
		n.wantReceived(b, "heartbeat")
	})
}
