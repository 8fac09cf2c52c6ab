package comms

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/bulk"
)

// maxLateness is the number of messages by which a late piece may lag behind its lane. A piece that
// lags more belongs to a new flow of the sender.
const maxLateness = 1 << 12

// inflow assembles the pieces from one device, and releases the messages of each lane. The
// zero value is ready for use. The caller passes the time.
type inflow struct {
	ack   ack
	lanes [laneCount]inLane
	// bytes is the size of all messages in the lanes.
	bytes int
	// stored is when the last new piece was stored.
	stored time.Time

	// unordered has the numbers of the messages that laneUnordered has released, so that duplicates are dropped.
	unordered ack
	// newestAt is when the newest packet in ack arrived.
	newestAt time.Time
	// ackDue is when the ack for short pieces must leave, or zero if no ack is owed.
	ackDue time.Time
}

// inLane has the messages of an ordered lane that are not released yet.
type inLane struct {
	// begun means that a piece has arrived, and has set first.
	begun bool
	// first is the number of the next message to release.
	first uint32
	// open has the messages from first on, and at most maxOpen of them. An element is nil until a piece of its message
	// arrives.
	open []*partialMessage
}

// partialMessage is a message that lacks pieces, or waits for an earlier message.
type partialMessage struct {
	data []byte
	size int
	// have tells for each piece whether it has arrived, and missing counts the false elements.
	have    []bool
	missing int
}

// add stores a piece, and returns the messages that are due now, which the caller then owns. hasRoom decides whether a
// new message is stored, and urgent tells it that the lane waits for that message. reason tells why this piece or an
// earlier message was dropped.
func (f *inflow) add(p piece, data []byte, hasRoom func(urgent bool) bool, now time.Time) (due [][]byte, reason drop) {
	if p.lane == laneUnordered {
		due, reason = f.addUnordered(p, data, now)
	} else {
		due, reason = f.addInOrder(p, data, hasRoom, now)
	}
	if p.number == f.ack.newest {
		f.newestAt = now
	}
	switch {
	case p.wantsAck: // the caller sends the ack now
		f.ackDue = time.Time{}
	case p.short:
		f.ackDue = earlier(f.ackDue, now.Add(maxAckDelay))
	}
	return due, reason
}

// owesAck reports whether the ack for short pieces must leave now, without a piece to carry it.
func (f *inflow) owesAck(now time.Time) bool { return !f.ackDue.IsZero() && !now.Before(f.ackDue) }

// takeAck appends a packet of kindDelayedAck if short pieces wait for their ack.
func (f *inflow) takeAck(dst []byte, now time.Time) []byte {
	if f.ackDue.IsZero() {
		return dst
	}
	f.ackDue = time.Time{}
	return appendDelayedAck(dst, f.ack, now.Sub(f.newestAt))
}

func (f *inflow) addUnordered(p piece, data []byte, now time.Time) (due [][]byte, reason drop) {
	f.ack.add(p.number)
	if f.unordered.has(p.message) {
		return nil, dropDuplicateFragment
	}
	f.unordered.add(p.message)
	f.stored = now
	return [][]byte{slices.Clone(data)}, noDrop
}

func (f *inflow) addInOrder(p piece, data []byte, hasRoom func(urgent bool) bool, now time.Time) (due [][]byte, reason drop) {
	l := &f.lanes[p.lane]
	if f.skipTo(l, p.message-uint32(p.earlier)) {
		reason = dropIncomplete
	}
	if refused := f.store(l, p, data, hasRoom, now); refused != noDrop {
		reason = refused
	}
	for len(l.open) > 0 && l.open[0] != nil && l.open[0].missing == 0 {
		due = append(due, l.open[0].data)
		f.pop(l)
	}
	return due, reason
}

// skipTo drops the messages before the oldest message that the sender still has, because their missing pieces will
// never come. It reports whether it has dropped any.
func (f *inflow) skipTo(l *inLane, oldest uint32) (dropped bool) {
	// The subtraction wraps around if oldest is ahead of first, so only a current or late piece returns here.
	if l.begun && l.first-oldest < maxLateness {
		return false
	}
	for len(l.open) > 0 && l.first != oldest {
		f.pop(l)
		dropped = true
	}
	l.begun = true
	l.first = oldest
	return dropped
}

// store copies a piece into its message. It acknowledges the piece unless the sender has to repeat it.
func (f *inflow) store(l *inLane, p piece, data []byte, hasRoom func(urgent bool) bool, now time.Time) drop {
	place := int(int32(p.message - l.first))
	// The message was released already. The piece is acknowledged again, or the sender would keep repeating it.
	if place < 0 {
		f.ack.add(p.number)
		return dropDuplicateFragment
	}
	if place >= len(l.open) || l.open[place] == nil {
		if !hasRoom(place == 0) {
			return dropAssemblyFull
		}
		for place >= len(l.open) {
			l.open = append(l.open, nil)
		}
		count := fragmentCount(p.total, p.size)
		l.open[place] = &partialMessage{data: bulk.Get(p.total), size: p.size, have: make([]bool, count), missing: count}
		f.bytes += p.total
	}
	m := l.open[place]
	if len(m.data) != p.total || m.size != p.size {
		return dropMalformed
	}
	f.ack.add(p.number)
	if m.have[p.index] {
		return dropDuplicateFragment
	}
	m.have[p.index] = true
	m.missing--
	copy(m.data[p.index*p.size:], data)
	f.stored = now
	return noDrop
}

func (f *inflow) pop(l *inLane) {
	if m := l.open[0]; m != nil {
		f.bytes -= len(m.data)
	}
	l.open = slices.Delete(l.open, 0, 1)
	l.first++
}

// expire forgets a flow that has had no new piece for assemblyTimeout. By then the sender has given up. expire reports
// whether it has dropped a message.
func (f *inflow) expire(now time.Time) (dropped bool) {
	if now.Sub(f.stored) < assemblyTimeout {
		return false
	}
	dropped = f.bytes > 0
	*f = inflow{}
	return dropped
}
