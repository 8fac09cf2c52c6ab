package udpcomms

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

// A batch arrives as its datagrams, whether the kernel cuts it or the link.
func TestBatchArrivesAsDatagrams(t *testing.T) {
	for _, byKernel := range []bool{true, false} {
		l, err := Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l.segments.Store(byKernel && l.segments.Load())
		packets := make([]byte, 60*MaxDatagram+7) // more than one system call takes
		rand.NewChaCha8([32]byte{}).Read(packets)
		self := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(l.port))
		if sent, err := l.SendBatch(packets, MaxDatagram, "", self); sent != len(packets) || err != nil {
			t.Fatalf("%d bytes sent: %v", sent, err)
		}
		want := slices.Collect(slices.Chunk(packets, MaxDatagram))
		arrived := make(chan []byte, len(want))
		go l.Receive(func(packet []byte, _ netip.AddrPort) bool {
			arrived <- bytes.Clone(packet)
			return true
		}, func(raft.NodeID, netip.AddrPort) {})
		for i := range want {
			if got := <-arrived; !bytes.Equal(got, want[i]) {
				t.Fatalf("datagram %d has %d bytes, or other ones", i, len(got))
			}
		}
		l.Close()
	}
}
