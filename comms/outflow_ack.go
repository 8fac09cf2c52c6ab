package comms

import (
	"slices"
	"time"
)

// acknowledge handles an ack, which the device has held back for delay.
func (f *outflow) acknowledge(a ack, delay time.Duration, now time.Time) {
	last := a.newest - f.firstNumber
	if last >= uint32(len(f.flight)) {
		return // the ack is late, or belongs to another flow
	}
	newest := f.flight[last]
	acked := 0
	lost := 0
	for i := range last + 1 {
		p := &f.flight[i]
		arrived := a.has(f.firstNumber + i)
		known := arrived || f.overtaken(i, last)
		if p.settled || !known {
			continue
		}
		f.settle(p, arrived, now)
		switch {
		case p.short:
		case arrived:
			acked++
		default:
			lost++
		}
	}
	f.inFlight -= acked + lost
	f.delivered += acked
	f.window.lost(lost)
	if !newest.settled {
		took := now.Sub(newest.sent) - delay
		f.roundTrip.record(took, now)
		if acked > 0 {
			f.window.acknowledged(acked, sample{took, newest.inFlight, f.delivered - newest.delivered}, now)
		}
	}
	f.removeSettled(now)
}

// overtaken reports whether packet i of the flight counts as lost, because the later packet by has arrived without it.
func (f *outflow) overtaken(i, by uint32) bool {
	// Short pieces are judged only by time. They take no time on the link, so a little jitter reorders many of them.
	if !f.flight[i].short && by-i >= maxReordering {
		return true
	}
	return f.flight[by].sent.Sub(f.flight[i].sent) > f.roundTrip.timeout()/2
}

// settle records that a packet has arrived or is lost.
func (f *outflow) settle(p *sentPacket, arrived bool, now time.Time) {
	p.settled = true
	if p.batched {
		f.batches.record(arrived, now)
	}
	switch {
	case arrived:
		p.arrive()
		// A short message counts as progress only while no long messages wait. A path that carries short messages may
		// drop all long ones, which would then never expire.
		if !p.of.short || !slices.ContainsFunc(lanesByPriority[:], f.paces) {
			f.progress = now
		}
		f.timeouts = 0
	case !p.repeated:
		l := &f.lanes[p.of.lane]
		l.lost = append(l.lost, p.part)
	}
}

func (p part) arrive() {
	if !p.of.arrived[p.index] {
		p.of.arrived[p.index] = true
		p.of.missing--
	}
}

// removeSettled removes the settled packets from the front of the flight, and the complete messages from the front of
// each lane.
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
		// Copies that are still in flight would keep their messages in memory.
		f.abandon()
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
