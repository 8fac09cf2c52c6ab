package comms

import (
	"slices"
	"time"
)

// outflow sends messages to one device as pieces, paced by the acks of that device, and repeats lost pieces. An outflow
// only decides: the caller passes the time and sends the packets.
type outflow struct {
	lanes     [laneCount]outLane
	window    window
	roundTrip roundTrip
	batches   batching

	// flight has the sent packets, from the oldest packet that may still be acknowledged to the newest.
	flight []sentPacket
	// firstNumber is the number of flight[0].
	firstNumber uint32
	// inFlight counts the packets of flight that take a place in the window: those that are neither short nor settled.
	inFlight int
	// delivered counts all packets that took a place in the window and were acknowledged.
	delivered int

	// progress is the time of the last new acknowledgement, or the end of the last idle time.
	progress time.Time
	// probed is the time of the last timeout.
	probed time.Time
	// timeouts counts the timeouts since a packet last arrived, or since the flow was idle.
	timeouts int
}

// outLane has the messages of one lane until they are acknowledged.
type outLane struct {
	// queue has the messages, oldest first, and bytes is their total size.
	queue []*transfer
	bytes int
	// first is the number of queue[0].
	first uint32
	// moved is since when queue[0] has been the oldest message.
	moved time.Time
	// lost has the pieces to repeat, oldest first. They were in flight, so the window and maxOpen limit their number.
	lost []part
}

// transfer is one message, which consists of head and body. Neither may change until the outcome is reported.
type transfer struct {
	head, body []byte
	// size is the length of the data of each piece except the last, in bytes.
	size int
	// receipt is nil, or a channel with room for the outcome.
	receipt chan<- bool

	lane   lane
	number uint32
	// short means that the message came from addShort.
	short bool
	// unsent is the index of the first piece that was never sent.
	unsent int
	// arrived tells for each piece whether it is acknowledged, and missing counts the false elements.
	arrived []bool
	missing int
}

// part is one piece of a transfer.
type part struct {
	of    *transfer
	index int
}

// sentPacket is a packet that has left.
type sentPacket struct {
	part
	sent time.Time
	// delivered is the value of outflow.delivered when the packet left.
	delivered int
	// inFlight is the value of outflow.inFlight after the packet left. For the last packet of a burst, it includes the
	// whole burst.
	inFlight int
	// batched means that the packet left in a batch.
	batched bool
	// short means that the packet left outside of the window.
	short bool
	// repeated means that a probe has repeated the piece, so the loss of this packet needs no further repetition.
	repeated bool
	// settled means that the packet is acknowledged or lost.
	settled bool
}

// outPiece is a piece that the caller has to send.
type outPiece struct {
	piece
	of *transfer
}

// newOutflow returns an idle flow. start must be random, so that the receiver can tell this flow from an earlier flow.
func newOutflow(start uint32) *outflow {
	f := &outflow{firstNumber: start}
	for i := range f.lanes {
		f.lanes[i].first = start
	}
	return f
}

func (t *transfer) total() int { return len(t.head) + len(t.body) }

// isUnderfull reports whether the piece has less data than a full piece.
func (p part) isUnderfull() bool { return (p.index+1)*p.of.size > p.of.total() }

// appendTo appends the packet of the piece.
func (p outPiece) appendTo(dst []byte) []byte {
	from := p.index * p.size
	to := min(from+p.size, p.total)
	split := len(p.of.head)
	dst = appendPieceHeader(dst, p.piece)
	dst = append(dst, p.of.head[min(from, split):min(to, split)]...)
	return append(dst, p.of.body[max(from-split, 0):max(to-split, 0)]...)
}

// report tells the sender of a message whether it has arrived.
func report(receipt chan<- bool, arrived bool) {
	if receipt != nil {
		receipt <- arrived
	}
}

// busy reports whether any message is not acknowledged yet.
func (f *outflow) busy() bool {
	return slices.ContainsFunc(f.lanes[:], func(l outLane) bool { return len(l.queue) > 0 })
}

// waiting reports whether a lane has messages, and for how long its oldest message has been the next to arrive.
func (f *outflow) waiting(in lane, now time.Time) (_ time.Duration, busy bool) {
	l := &f.lanes[in]
	return now.Sub(l.moved), len(l.queue) > 0
}

// paces reports whether a lane has messages that pass through the window.
func (f *outflow) paces(in lane) bool {
	return slices.ContainsFunc(f.lanes[in].queue, func(t *transfer) bool { return !t.short })
}

// add queues a message, and reports whether the lane had room for it.
func (f *outflow) add(in lane, t *transfer, now time.Time) bool {
	l := &f.lanes[in]
	if len(l.queue) >= maxLaneMessages || l.bytes+t.total() > maxLaneBytes[in] {
		return false
	}
	if !f.busy() {
		f.progress = now
		f.timeouts = 0
	}
	if len(l.queue) == 0 {
		l.moved = now
	}
	t.lane = in
	t.number = l.first + uint32(len(l.queue))
	t.missing = fragmentCount(t.total(), t.size)
	t.arrived = make([]bool, t.missing)
	l.queue = append(l.queue, t)
	l.bytes += t.total()
	return true
}

// addShort takes a message of one piece, which the caller sends at once. Raft limits these messages itself, so only
// their repetitions wait for the window. If the message would have to wait for earlier messages of its lane, it is not
// queued, and ok is false.
func (f *outflow) addShort(in lane, t *transfer, now time.Time) (_ outPiece, ok bool) {
	l := &f.lanes[in]
	receiverHasRoom := len(l.queue) < maxOpen && l.bytes+t.total() <= maxOpenBytes
	if !receiverHasRoom || l.unfinished() != nil {
		return outPiece{}, false
	}
	// add cannot fail: laneRaft holds more than its receiver, and maxOpen messages of one packet are far below the
	// limit of laneUnordered.
	f.add(in, t, now)
	t.unsent = 1
	t.short = true
	return f.recordSent(sentPacket{part: part{t, 0}, short: true}, now), true
}

// backlogged reports whether any piece waits to be sent by next.
func (f *outflow) backlogged() bool {
	return slices.ContainsFunc(f.lanes[:], func(l outLane) bool { return len(l.lost) > 0 || l.unfinished() != nil })
}

// next appends the pieces to send now to dst, which must be empty. The pieces form one burst: all but the last have the
// same length, and the last asks for an ack. If there are no pieces, nothing is to be sent before the next message, ack
// or deadline.
func (f *outflow) next(dst []outPiece, now time.Time) []outPiece {
	// After an idle time the window starts anew, because the path may have changed.
	if f.inFlight == 0 && now.Sub(f.window.pacedUntil) > flowTimeout {
		f.window = newWindow()
	}
	for _, in := range lanesByPriority {
		l := &f.lanes[in]
		l.lost = slices.DeleteFunc(l.lost, func(p part) bool { return p.of.arrived[p.index] })
		t := l.unfinished()
		wanted := len(l.lost)
		if t != nil {
			wanted += len(t.arrived) - t.unsent
		}
		if wanted > 0 {
			dst = f.burst(dst, l, t, f.window.burstLength(wanted, f.inFlight, now), now)
			break
		}
	}
	if len(dst) == 0 && len(f.flight) > 0 && !now.Before(f.repeatAt()) {
		dst = f.probe(dst, now)
	}
	if len(dst) > 1 && f.batches.allowed(now) {
		for i := range dst {
			f.flight[len(f.flight)-1-i].batched = true
		}
	}
	if len(dst) > 0 {
		dst[len(dst)-1].wantsAck = true
		f.flight[len(f.flight)-1].inFlight = f.inFlight
		f.window.sent(len(dst), now)
	}
	return dst
}

// unfinished returns the oldest message with pieces that were never sent, if the receiver has room for it.
func (l *outLane) unfinished() *transfer {
	bytes := 0
	for _, t := range l.queue[:min(len(l.queue), maxOpen)] {
		bytes += t.total()
		if bytes > maxOpenBytes {
			break
		}
		if t.unsent < len(t.arrived) {
			return t
		}
	}
	return nil
}

// burst appends up to length pieces: first the lost pieces of the lane, and then new pieces of t.
func (f *outflow) burst(dst []outPiece, l *outLane, t *transfer, length int, now time.Time) []outPiece {
	for len(dst) < length {
		var p part
		if len(l.lost) > 0 {
			p = l.lost[0]
			l.lost = slices.Delete(l.lost, 0, 1)
		} else {
			p = part{t, t.unsent}
			t.unsent++
		}
		dst = append(dst, f.recordSent(sentPacket{part: p}, now))
		// Only the last packet of a batch may be shorter than the others.
		if p.isUnderfull() {
			break
		}
	}
	return dst
}

// probe repeats one piece after a timeout. The ack of the probe shows which other pieces are lost, so an ack that is
// merely late costs only this packet.
func (f *outflow) probe(dst []outPiece, now time.Time) []outPiece {
	f.timeouts++
	f.probed = now
	p := f.overdue()
	if p == nil {
		f.clearFlight() // copies of all these pieces have arrived
		return f.next(dst, now)
	}
	p.repeated = true
	return append(dst, f.recordSent(sentPacket{part: p.part}, now))
}

// overdue returns the packet that is most likely lost, or nil. That is the last unsettled packet of the oldest burst,
// because only the end of a burst asks for an ack.
func (f *outflow) overdue() (last *sentPacket) {
	for i := range f.flight {
		p := &f.flight[i]
		if last != nil && p.sent.After(last.sent) {
			break
		}
		if !p.settled && !p.of.arrived[p.index] {
			last = p
		}
	}
	return last
}

// recordSent records that a piece leaves now.
func (f *outflow) recordSent(p sentPacket, now time.Time) outPiece {
	t := p.of
	number := f.firstNumber + uint32(len(f.flight))
	if !p.short {
		f.inFlight++
	}
	p.sent = now
	p.delivered = f.delivered
	p.inFlight = f.inFlight
	f.flight = append(f.flight, p)
	return outPiece{of: t, piece: piece{
		number: number, lane: t.lane, message: t.number, earlier: int(t.number - f.lanes[t.lane].first),
		index: p.index, size: t.size, total: t.total(), short: p.short,
	}}
}

// repeatAt returns when the ack for the oldest packet in flight is overdue. The time doubles with each
// timeout in a row.
func (f *outflow) repeatAt() time.Time {
	timeout := f.roundTrip.timeout()
	pause := max(timeout, min(timeout<<min(f.timeouts, 8), maxRequestPause))
	return later(f.flight[0].sent, f.probed).Add(pause)
}

// deadline returns when to call expire and next at the latest. The zero time means never.
func (f *outflow) deadline(now time.Time) time.Time {
	if !f.busy() {
		return time.Time{}
	}
	at := f.progress.Add(flowTimeout)
	if len(f.flight) > 0 {
		at = earlier(at, f.repeatAt())
	}
	if resume := f.window.resumeAt(); resume.After(now) {
		at = earlier(at, resume)
	}
	return at
}
