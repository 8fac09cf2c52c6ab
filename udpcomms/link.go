// Package udpcomms carries packets between devices as UDP datagrams. It is a link for
// package comms.
package udpcomms

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// MaxDatagram is the limit for the payload of a datagram in bytes. Every IPv6 path carries
// packets of 1280 bytes (RFC 8200). The rest is room for the headers and a tunnel, so no packet
// depends on IP fragmentation.
const MaxDatagram = 1200

// socketBuffer is the requested size of the kernel's buffer for each direction, in bytes. The kernel
// may choose a smaller one.
const socketBuffer = 1 << 20

// Port returns the UDP port of the socket.
func (l *Link) Port() int { return l.port }

// Name implements comms.Link.
func (l *Link) Name() string { return "udp" }

// MaxPacket implements comms.Link.
func (l *Link) MaxPacket() int { return MaxDatagram }

// Addressed implements comms.Link.
func (l *Link) Addressed() bool { return true }

// Receive implements comms.Link. It calls lost with the address of a device that answers "port
// unreachable".
func (l *Link) Receive(take func([]byte, netip.AddrPort) bool, lost func(raft.NodeID, netip.AddrPort)) error {
	buf := make([]byte, maxJoined)
	for {
		n, src, err := l.read(buf)
		switch {
		case errors.Is(err, errRefused):
			lost("", src)
		case err != nil:
			return err
		case n == 0:
			take(nil, src)
		default:
			for datagram := range slices.Chunk(buf[:n], l.segment) {
				take(datagram[:min(len(datagram), MaxDatagram+1)], src) // a longer one is cut, so it is not authentic
			}
		}
	}
}
