package comms

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// Link carries packets between devices and does not interpret their contents. Packets may be
// lost, repeated, reordered and delayed. All methods are safe for concurrent use.
type Link interface {
	// Name returns a name for people, such as "udp".
	Name() string
	// MaxPacket returns the most bytes that Send accepts at present.
	MaxPacket() int
	// Addressed reports whether Send needs the address of the receiver. Other links deliver
	// packets by device ID and in order.
	Addressed() bool
	// Receive calls take for each packet, with its source address on an addressed link. take
	// may change the packet, but must not keep it. It reports whether the packet was
	// authentic. Receive calls lost with the ID or the address of a device that the network
	// reports as gone. This report may be forged. Receive returns net.ErrClosed after Close.
	// After any other error it may be called again.
	Receive(take func(packet []byte, from netip.AddrPort) bool, lost func(id raft.NodeID, at netip.AddrPort)) error
	// Send sends a packet to a device. On a link without addresses, "" stands for all devices.
	// Send never blocks and does not keep the packet. It returns syscall.EAGAIN while the link
	// has no room.
	Send(packet []byte, to raft.NodeID, at netip.AddrPort) error
	// Close ends Receive. Further calls do nothing.
	Close() error
}

// BatchLink is a Link that sends many packets at less cost than one by one.
type BatchLink interface {
	Link
	// SendBatch is Send for packets that lie one after the other. Each has size bytes, but the last
	// may be shorter. It returns the bytes of the packets that have left, and an error unless all have.
	SendBatch(packets []byte, size int, to raft.NodeID, at netip.AddrPort) (sent int, err error)
}

// noteLink is a Link that connects only one device of an identity at a time. Twins cannot exchange
// packets there, so each leaves a note for the next.
type noteLink interface {
	ExchangeNotes(write func() []byte, read func(note []byte))
}

func (c *Comms) readTwinNote(note []byte) {
	if c.trust.ReadTwinNote(note) && c.cfg.Twin != nil {
		c.cfg.Twin(netip.AddrPort{})
	}
}

// link is a Link with its state.
type link struct {
	Link
	index  int
	sealer *seal.Sealer // each link has its own replay protection
}

// maxPlain returns the most bytes of a packet before encryption.
func (l *link) maxPlain() int { return l.MaxPacket() - seal.Overhead }

// receive handles the packets of a link until Close. It continues after network errors, for
// example if an interface was removed.
func (c *Comms) receive(l *link) {
	for {
		err := l.Receive(
			func(packet []byte, from netip.AddrPort) bool { return c.receivePacket(l, packet, from, time.Now()) },
			func(id raft.NodeID, at netip.AddrPort) { c.reportLost(id, at, time.Now()) },
		)
		if errors.Is(err, net.ErrClosed) || c.ctx.Err() != nil {
			return
		}
		c.stats.drop(dropReadFailed)
		c.logger.Debug("a link reported an error", "link", l.Name(), "error", err)
		if !c.pause(errorPause) {
			return
		}
	}
}

// reportLost calls Config.Lost. Reports with an address are easy to forge, so most of them are
// ignored.
func (c *Comms) reportLost(id raft.NodeID, at netip.AddrPort, now time.Time) {
	if c.cfg.Lost == nil {
		return
	}
	if id == "" {
		c.mu.Lock()
		for _, p := range c.peers {
			if p.addr.Port() == at.Port() && p.addr.Addr().WithZone("") == at.Addr() && now.Sub(p.refusedAt) >= refusalPause {
				id, p.refusedAt = p.id, now
			}
		}
		c.mu.Unlock()
	}
	if id != "" {
		c.cfg.Lost(id)
	}
}
