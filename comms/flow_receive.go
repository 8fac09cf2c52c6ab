package comms

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// receiveFlow handles an offer, a piece or an ack.
func (c *Comms) receiveFlow(l *link, from raft.NodeID, plain []byte, now time.Time) drop {
	if l != c.addressed {
		return dropMalformed
	}
	c.mu.Lock()
	p := c.peers[from]
	c.mu.Unlock()
	if p == nil {
		return noDrop // recordSource has counted the packet
	}
	switch plain[0] {
	case kindOffer:
		if len(plain) < 2 {
			return dropMalformed
		}
		c.receiveOffer(p, plain[1], now)
	case kindPiece:
		return c.receivePiece(p, plain, now)
	case kindAck:
		a, ok := parseAck(plain)
		if !ok {
			return dropMalformed
		}
		c.receiveAck(p, a, 0, now)
	case kindDelayedAck:
		a, delay, rest, ok := parseDelayedAck(plain)
		if !ok {
			return dropMalformed
		}
		c.receiveAck(p, a, delay, now)
		if len(rest) > 0 {
			return c.receivePiece(p, rest, now)
		}
	}
	return noDrop
}

func (c *Comms) receiveAck(p *peer, a ack, delay time.Duration, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.out.acknowledge(a, delay, now)
	c.confirmAddress(c.addressed, p, now)
	c.schedule(p, now)
}

// receivePiece stores a piece, acknowledges it on request, and delivers the messages that are due.
func (c *Comms) receivePiece(p *peer, plain []byte, now time.Time) drop {
	x, data, ok := parsePiece(plain)
	if !ok {
		return dropMalformed
	}
	c.mu.Lock()
	due, reason := p.in.add(x, data, func(urgent bool) bool { return c.hasInflowRoom(p.id, x.total, urgent) }, now)
	if x.short {
		c.schedule(p, now)
	}
	stored := p.in.ack
	// The ack goes to the known address of the device. The source of the piece may be a stranger who has passed the
	// piece on.
	at := p.addr
	c.mu.Unlock()
	if x.wantsAck {
		s := &c.ackScratch
		s.inline = true
		s.targets = append(s.targets[:0], at)
		s.piece = appendAck(s.piece[:0], stored)
		c.sendPacket(s, c.addressed, p.id, s.piece)
	}
	for _, whole := range due {
		if refused := c.deliver(c.addressed, p.id, whole, true, now); refused != noDrop {
			c.stats.drop(refused)
		}
	}
	return reason
}

// hasInflowRoom reports whether a new message fits into the memory for all flows. Half of that memory is kept for
// urgent messages of members, which are the messages that their lanes wait for. So a member can be blocked neither by
// later messages nor by a device that is only invited. The caller holds mu.
func (c *Comms) hasInflowRoom(from raft.NodeID, bytes int, urgent bool) bool {
	for _, p := range c.peers {
		bytes += p.in.bytes
	}
	return bytes <= maxInflowBytes/2 || (bytes <= maxInflowBytes && urgent && c.trust.IsMember(from))
}

// expireInflows frees the messages whose senders have given up.
func (c *Comms) expireInflows(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if p.in.expire(now) {
			c.stats.drop(dropIncomplete)
		}
	}
}
