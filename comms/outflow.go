package comms

import (
	"slices"
	"time"
)

// outflow sends messages to one device as pieces, paced by the acks of that device, and repeats lost
// pieces. It only decides: the caller passes the time and sends the packets.
type outflow struct {
	lanes   [laneCount]outLane
	window  window
	batches batching

	flight      []flying // from the oldest packet that may still be acknowledged to the newest one
	firstNumber uint32   // of flight[0]
	inFlight    int      // the packets in flight that are not settled
	delivered   int      // counts the acknowledged packets

	progress time.Time // the last new acknowledgement, or the end of the last idle time
	active   time.Time // the last new acknowledgement or sent packet
	timeouts int       // since progress
}

// outLane has the messages of one lane until they are acknowledged.
type outLane struct {
	queue []*transfer // oldest first
	bytes int
	first uint32    // the number of queue[0]
	moved time.Time // since when queue[0] is the oldest message
	lost  []part    // to be repeated, oldest first; they were in flight, so the window limits them
}

// transfer is one message, which consists of head and body. Neither changes before the receipt.
type transfer struct {
	head, body []byte
	size       int         // the data of each piece except the last, in bytes
	receipt    chan<- bool // nil, or has room for the outcome

	lane    lane
	number  uint32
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

// short reports whether the piece has less data than a full one.
func (p part) short() bool { return (p.index+1)*p.of.size > p.of.total() }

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

// add queues a message, and reports whether the lane had room for it.
func (f *outflow) add(in lane, t *transfer, now time.Time) bool {
	l := &f.lanes[in]
	if len(l.queue) >= maxLaneMessages || l.bytes+t.total() > maxLaneBytes[in] {
		return false
	}
	if !f.busy() {
		if now.Sub(f.progress) > flowTimeout { // the path may have changed
			f.window = newWindow()
		}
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

// next appends the pieces to send now to dst, which must be empty. They form one burst: all but the
// last have the same length, and the last asks for an ack. If there are none, nothing is to be sent
// before the next message, ack or deadline.
func (f *outflow) next(dst []outPiece, now time.Time) []outPiece {
	for i := range f.lanes {
		l := &f.lanes[i]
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
	if len(dst) == 0 && f.inFlight > 0 && !now.Before(f.repeatAt()) {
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
		f.active = now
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
		dst = append(dst, f.launch(p, now))
		if p.short() {
			break
		}
	}
	return dst
}

// probe repeats one piece after a timeout. Its ack shows which others are lost, so a late ack costs
// only this packet.
func (f *outflow) probe(dst []outPiece, now time.Time) []outPiece {
	f.timeouts++
	for _, p := range slices.Backward(f.flight) {
		if !p.of.arrived[p.index] {
			return append(dst, f.launch(p.part, now))
		}
	}
	f.clearFlight() // copies of all these pieces have arrived
	return f.next(dst, now)
}

// launch records that a piece leaves now.
func (f *outflow) launch(p part, now time.Time) outPiece {
	t := p.of
	number := f.firstNumber + uint32(len(f.flight))
	f.inFlight++
	f.flight = append(f.flight, flying{part: p, sent: now, delivered: f.delivered, inFlight: f.inFlight})
	return outPiece{of: t, piece: piece{
		number: number, lane: t.lane, message: t.number, earlier: int(t.number - f.lanes[t.lane].first),
		index: p.index, size: t.size, total: t.total(),
	}}
}

// repeatAt returns when the ack for the pieces in flight is overdue.
func (f *outflow) repeatAt() time.Time {
	timeout := f.window.timeout()
	return f.active.Add(max(timeout, min(timeout<<min(f.timeouts, 8), maxRequestPause)))
}

// deadline returns when to call expire and next at the latest. The zero time means never.
func (f *outflow) deadline(now time.Time) time.Time {
	if !f.busy() {
		return time.Time{}
	}
	at := f.progress.Add(flowTimeout)
	if f.inFlight > 0 {
		at = earlier(at, f.repeatAt())
	}
	if resume := f.window.resumeAt(); resume.After(now) {
		at = earlier(at, resume)
	}
	return at
}

// acknowledge handles an ack.
func (f *outflow) acknowledge(a ack, now time.Time) {
	last := a.newest - f.firstNumber
	if last >= uint32(len(f.flight)) {
		return // a late ack, or one for another flow
	}
	newest := f.flight[last]
	acked := 0
	lost := 0
	for i := range last + 1 {
		p := &f.flight[i]
		switch {
		case p.settled:
			continue
		case a.has(f.firstNumber + i):
			acked++
			p.arrive()
		case last-i >= maxReordering || newest.sent.Sub(p.sent) > f.window.timeout()/2:
			lost++
			l := &f.lanes[p.of.lane]
			l.lost = append(l.lost, p.part)
		default:
			continue
		}
		p.settled = true
		if p.batched {
			f.batches.record(a.has(f.firstNumber+i), now)
		}
	}
	f.inFlight -= acked + lost
	f.delivered += acked
	f.window.lost(lost)
	if acked > 0 {
		f.progress = now
		f.active = now
		f.timeouts = 0
	}
	if !newest.settled {
		f.window.acknowledged(acked, sample{now.Sub(newest.sent), newest.inFlight, f.delivered - newest.delivered}, now)
	}
	f.removeSettled(now)
}

func (p part) arrive() {
	if !p.of.arrived[p.index] {
		p.of.arrived[p.index] = true
		p.of.missing--
	}
}

// removeSettled removes the oldest packets and messages as far as nothing is left to do for them.
func (f *outflow) removeSettled(now time.Time) {
	settled := 0
	for settled < len(f.flight) && f.flight[settled].settled {
		settled++
	}
	f.flight = slices.Delete(f.flight, 0, settled)
	f.firstNumber += uint32(settled)
	for i := range f.lanes {
		for l := &f.lanes[i]; len(l.queue) > 0 && l.queue[0].missing == 0; {
			l.pop(true)
			l.moved = now
		}
	}
	if !f.busy() {
		f.abandon() // forgets copies in flight, which would keep their messages in memory
	}
}

func (l *outLane) pop(arrived bool) {
	report(l.queue[0].receipt, arrived)
	l.bytes -= l.queue[0].total()
	l.queue = slices.Delete(l.queue, 0, 1)
	l.first++
}

// expire abandons all messages if the device has acknowledged nothing for flowTimeout. It returns their number.
func (f *outflow) expire(now time.Time) (dropped int) {
	if !f.busy() || now.Sub(f.progress) < flowTimeout {
		return 0
	}
	return f.abandon()
}

// abandon drops all messages, and returns their number.
func (f *outflow) abandon() (dropped int) {
	for i := range f.lanes {
		l := &f.lanes[i]
		for ; len(l.queue) > 0; dropped++ {
			l.pop(false)
		}
		l.lost = nil
	}
	f.clearFlight()
	return dropped
}

func (f *outflow) clearFlight() {
	f.firstNumber += uint32(len(f.flight))
	f.flight = slices.Delete(f.flight, 0, len(f.flight))
	f.inFlight = 0
}
