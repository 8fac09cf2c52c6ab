package comms

import (
	"net/netip"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// batch has the packets of one burst.
type batch struct {
	pieces []outPiece
	// plain has the pieces with their headers, one after the other.
	plain []byte
	// sealed has the encrypted packets, one after the other.
	sealed []byte
	// size is the length of each packet except the last.
	size int
	// sent is the number of bytes of sealed that have left.
	sent int
	to   netip.AddrPort
	// singly means that the packets must leave one by one, and not as a batch.
	singly bool
}

var batches = sync.Pool{New: func() any { return new(batch) }}

func (b *batch) release() {
	// Pieces in a pooled buffer would keep their messages in memory.
	clear(b.pieces)
	batches.Put(b)
}

// copyPieces fills plain. The caller holds mu, because an ack returns a message to its owner, who may then overwrite
// the message.
func (b *batch) copyPieces() {
	b.plain = b.plain[:0]
	for _, x := range b.pieces {
		b.plain = x.appendTo(b.plain)
	}
}

// sendBurst sends the next burst of the flow to a device, or sets the timer. It never waits, so other
// packets to the device wait for one burst at most. The caller holds mu, and sendBurst unlocks it.
func (c *Comms) sendBurst(p *peer, s *scratch, now time.Time) {
	if dropped := p.out.expire(now); dropped > 0 {
		c.countAbandoned(dropped)
		p.silent = true
	}
	b := p.stalled
	p.stalled = nil
	fresh := b == nil || !p.out.busy()
	if fresh {
		b = batches.Get().(*batch)
		b.pieces = p.out.next(b.pieces[:0], now)
		b.copyPieces()
		b.singly = !p.out.batches.allowed(now)
	}
	if len(b.pieces) == 0 {
		p.ready = false
		c.wakeAt(p, p.deadline(now), now)
		c.mu.Unlock()
		b.release()
		return
	}
	c.mu.Unlock()
	if fresh {
		c.target(p, c.addressed, s, now)
		c.sealBurst(b, p.id, s.targets)
	}
	if full := c.writeBatch(b, p.id); !full {
		b.release()
		return
	}
	// The link has no room, so the rest of the burst is tried again after roomWait.
	c.mu.Lock()
	defer c.mu.Unlock()
	p.stalled = b
	p.ready = false
	c.wakeAt(p, now.Add(roomWait), now)
}

// sealBurst encrypts the pieces for the first of the targets. The other targets are candidate addresses, and get only
// the last piece, whose ack shows where the device is.
func (c *Comms) sealBurst(b *batch, to raft.NodeID, targets []netip.AddrPort) {
	l := c.addressed
	b.sealed = b.sealed[:0]
	b.sent = 0
	if len(targets) == 0 {
		c.stats.drop(dropNoAddress)
		return
	}
	b.to = targets[0]
	b.size = seal.Overhead + pieceHeader + b.pieces[0].size
	rest := b.plain
	for _, x := range b.pieces {
		start := len(b.sealed)
		plain := rest[:min(len(rest), pieceHeader+x.size)] // only the last piece may be short
		rest = rest[len(plain):]
		var err error
		if b.sealed, err = l.sealer.Seal(b.sealed, to, plain); err != nil {
			c.dropInvalid(err, time.Now())
			return
		}
		packet := b.sealed[start:]
		var singly []netip.AddrPort
		// The session is missing, or due for renewal. The sealer holds the piece back, and this packet leads to a new
		// session, so it cannot be part of the batch.
		if len(packet) != seal.Overhead+len(plain) {
			b.sealed = b.sealed[:start]
			singly = targets
		} else if x.wantsAck {
			singly = targets[1:]
		}
		for _, at := range singly {
			if len(packet) > 0 && c.write(l, packet, to, at) {
				c.stats.drop(dropSendFull)
			}
		}
	}
}

// writeBatch sends the packets that have not left yet, and reports whether the link has no room for them.
func (c *Comms) writeBatch(b *batch, to raft.NodeID) (full bool) {
	l := c.addressed
	many, ok := l.Link.(BatchLink)
	for b.sent < len(b.sealed) {
		rest := b.sealed[b.sent:]
		if ok && !b.singly && len(rest) > b.size {
			n, err := many.SendBatch(rest, b.size, to, b.to)
			c.stats.sent(fragmentCount(n, b.size), n)
			b.sent += n
			return c.isFull(l, err)
		}
		packet := rest[:min(len(rest), b.size)]
		if c.write(l, packet, to, b.to) {
			return true
		}
		b.sent += len(packet)
	}
	return false
}
