package seal

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func acquainted(t *testing.T) (a, b *device) {
	a = newDevice(t, invitation)
	b = newDevice(t, invitation)
	a.Receive(b.introduction(a.self, 0))
	b.Receive(a.introduction(b.self, 0))
	return a, b
}

// A busy device reads its packets seconds late. If each repeated hello cost it a handshake, and outdated an
// earlier one, it would fall further behind, and none of its answers would count.
func TestABusyDeviceGetsASession(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, b := acquainted(t)
		n := newNetwork(t, a, b)
		n.lose = func([]byte) bool { return true }
		for range 80 {
			n.send(a, b.id, "heartbeat")
			<-time.After(100 * time.Millisecond) // in virtual time
		}
		first := b.Receive(n.recorded[0])
		for _, hello := range n.recorded[1:] {
			b.Receive(hello)
		}
		if made := len(b.sessions); made > maxHandshakes {
			t.Errorf("%d hellos cost %d handshakes", len(n.recorded), made)
		}
		if in := a.Receive(first.Replies[0]); !in.Met {
			t.Errorf("the answer to the first hello: %v", in.Err)
		}
	})
}

func TestARepeatedHelloGetsTheLostAnswer(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, b := acquainted(t)
		n := newNetwork(t, a, b)
		n.lose = func(packet []byte) bool { return packet[0] == kindAnswer }
		n.send(a, b.id, "one")
		n.lose = nil
		<-time.After(minHelloPause) // in virtual time
		n.send(a, b.id, "two")
		n.wantReceived(b, "one", "two")
	})
}
