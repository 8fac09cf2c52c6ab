package comms

import (
	"slices"
	"time"
)

// outflow sends messages to one device as pieces, paced by the acks of that device, and repeats lost
// pieces. It only decides: the caller passes the time and sends the packets.
type outflow struct {
	lanes     [laneCount]outLane
	window    window
	roundTrip roundTrip
	batches   batching

	flight      []flying // from the oldest packet that may still be acknowledged to the newest one
	firstNumber uint32   // of flight[0]
	inFlight    int      // the packets that take a place in the window
	delivered   int      // counts those of them that were acknowledged

	progress time.Time // the last new acknowledgement, or the end of the last idle time
	probed   time.Time // the last timeout
	timeouts int       // since progress
}

// outLane has the messages of one lane until they are acknowledged.
type outLane struct {
	queue []*transfer // oldest first
	bytes int
	first uint32    // the number of queue[0]
	moved time.Time // since when queue[0] is the oldest message
	lost  []part    // to be repeated, oldest first; they were in flight, so the window and maxOpen limit them
}

// transfer is one message, which consists of head and body. Neither changes before the receipt.
type transfer struct {
	head, body []byte
	size       int         // the data of each piece except the last, in bytes
	receipt    chan<- bool // nil, or has room for the outcome

	lane    lane
	number  uint32
	short   bool   // it came from addShort
	unsent  int    // the first piece that was never sent
	arrived []bool // for each piece
	missing int
}

// part is one piece of a transfer.
type part struct {
	of    *transfer
	index int
}

// flying is a sent packet.
type flying struct {
	part
	sent      time.Time
	delivered int  // outflow.delivered when it left
	inFlight  int  // outflow.inFlight when its burst had left
	batched   bool // it left in a batch
	short     bool // it left outside of the window
	repeated  bool // a probe has repeated its piece
	settled   bool // acknowledged or lost
}

// outPiece is a piece that the caller has to send.
type outPiece struct {
	piece
	of *transfer
}

// newOutflow returns an idle flow. start must be random, so that the receiver can tell it from an earlier flow.
func newOutflow(start uint32) *outflow {
	f := &outflow{firstNumber: start}
	for i := range f.lanes {
		f.lanes[i].first = start
	}
	return f
}

func (t *transfer) total() int { return len(t.head) + len(t.body) }

// partial reports whether the piece has less data than a full one.
func (p part) partial() bool { return (p.index+1)*p.of.size > p.of.total() }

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

// waiting reports whether a lane has messages, and for how long none of them has arrived.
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

// addShort takes a message of one piece, which the caller sends at once. Raft limits these messages
// itself, so only their repetitions wait for the window. ok is false if the message would have to
// wait for earlier ones of its lane. It is not queued then.
func (f *outflow) addShort(in lane, t *transfer, now time.Time) (_ outPiece, ok bool) {
	l := &f.lanes[in]
	receiverHasRoom := len(l.queue) < maxOpen && l.bytes+t.total() <= maxOpenBytes
	if !receiverHasRoom || l.unfinished() != nil {
		return outPiece{}, false
	}
	f.add(in, t, now) // a lane holds more than its receiver
	t.unsent = 1
	t.short = true
	return f.launch(flying{part: part{t, 0}, short: true}, now), true
}

// backlogged reports whether pieces wait for next.
func (f *outflow) backlogged() bool {
	return slices.ContainsFunc(f.lanes[:], func(l outLane) bool { return len(l.lost) > 0 || l.unfinished() != nil })
}

// next appends the pieces to send now to dst, which must be empty. They form one burst: all but the
// last have the same length, and the last asks for an ack. If there are none, nothing is to be sent
// before the next message, ack or deadline.
func (f *outflow) next(dst []outPiece, now time.Time) []outPiece {
	if f.inFlight == 0 && now.Sub(f.window.pacedUntil) > flowTimeout { // the path may have changed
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

// burst appends up to length pieces: the lost ones of the lane, and then new ones of t.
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
		dst = append(dst, f.launch(flying{part: p}, now))
		if p.partial() {
			break
		}
	}
	return dst
}

// probe repeats one piece after a timeout. Its ack shows which others are lost, so a late ack costs
// only this packet.
func (f *outflow) probe(dst []outPiece, now time.Time) []outPiece {
	f.timeouts++
	f.probed = now
	p := f.overdue()
	if p == nil {
		f.clearFlight() // copies of all these pieces have arrived
		return f.next(dst, now)
	}
	p.repeated = true
	return append(dst, f.launch(flying{part: p.part}, now))
}

// overdue returns the packet that is most likely lost, or nil. That is the last open one of the oldest
// burst, because only the end of a burst asks for an ack.
func (f *outflow) overdue() (last *flying) {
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

// launch records that a piece leaves now.
func (f *outflow) launch(p flying, now time.Time) outPiece {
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
