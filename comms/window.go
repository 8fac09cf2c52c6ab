package comms

import "time"

const (
	// The window counts pieces. The initial one holds a Raft message of the default size. The largest
	// one fills 100 Mbit/s at a round trip of 100 ms.
	minWindow     = 4
	initialWindow = 16
	maxWindow     = 1024
	// queueDelay is the time for which pieces may wait at the slowest hop, beyond half a round trip.
	// The queue keeps the link busy while a process waits for the processor. Heartbeats wait in it too.
	queueDelay = 15 * time.Millisecond
	// baseLife is the time after which the round trip without a queue is measured again.
	baseLife = 10 * time.Second
	// A loss of more than overflowLoss, averaged over about lossMemory pieces, is taken for a queue
	// that overflows before it causes delay. From then on the window has a ceiling, which rises by
	// slowGrowth for each acknowledged piece, and by one piece in each round trip.
	overflowLoss = 0.1
	lossMemory   = 64
	slowGrowth   = 1.0 / 32
	// A window is spread over its base round trip, in bursts for paceStep each. On a long path a whole
	// window at once would overflow a short queue.
	paceStep = 2 * time.Millisecond
)

// window decides how many pieces may be in flight. It aims at the measured delivery rate times a
// round trip with a short queue, as FAST TCP does. A lost piece costs only its own place, because a
// radio loses packets without any congestion. The caller passes the time.
type window struct {
	pieces     float64
	base       time.Duration // the shortest round trip; 0: unknown
	baseAt     time.Time
	loss       float64   // the share of lost pieces
	ceiling    float64   // 0: no queue has overflowed
	pacedUntil time.Time // when the sent pieces have used up their time
}

// sample is what an ack tells about the newest piece that it covers.
type sample struct {
	roundTrip time.Duration
	inFlight  int // when the piece had left, with itself
	delivered int // the pieces that were acknowledged during its round trip, with itself
}

func newWindow() window { return window{pieces: initialWindow} }

// limit returns the most pieces in flight. While the base is outdated, it lets the queue run empty.
func (w *window) limit(now time.Time) int {
	if w.baseOutdated(now) {
		return minWindow
	}
	return int(w.pieces)
}

func (w *window) baseOutdated(now time.Time) bool {
	return w.base != 0 && now.Sub(w.baseAt) > baseLife
}

// burstLength returns how many of the wanted pieces may leave now. A window holds at least four bursts,
// so that the link stays busy while an ack is under way. A burst waits for room, because a short one
// costs as many system calls and acks.
func (w *window) burstLength(wanted, inFlight int, now time.Time) int {
	limit := w.limit(now)
	length := wanted
	if wanted > min(limit-inFlight, initialWindow) {
		bursts := max(4, int(w.base/paceStep))
		length = min(wanted, max(limit/bursts, minWindow/2), maxBurst)
	}
	if inFlight+length > limit || now.Before(w.resumeAt()) {
		return 0
	}
	return length
}

// sent records that pieces leave now.
func (w *window) sent(count int, now time.Time) {
	w.pacedUntil = later(w.pacedUntil, now).Add(w.base * time.Duration(count) / time.Duration(w.pieces))
}

// resumeAt returns when the pace allows the next burst. It may be one step early, because timers are late.
func (w *window) resumeAt() time.Time { return w.pacedUntil.Add(-paceStep) }

// acknowledged adapts the window to an ack for count more pieces.
func (w *window) acknowledged(count int, s sample, now time.Time) {
	s.roundTrip = max(s.roundTrip, time.Microsecond)
	w.measure(s, now)
	for range count {
		w.loss -= w.loss / lossMemory
	}
	allowed := w.base + w.base/2 + queueDelay
	target := float64(s.delivered) * float64(allowed) / float64(s.roundTrip)
	switch {
	case s.roundTrip > allowed && target < w.pieces:
		w.resize(max(target, w.pieces-float64(count)/2))
	case target > w.pieces && float64(2*s.inFlight) >= w.pieces: // an unused window proves nothing
		target = min(target, w.pieces+float64(count))
		if w.ceiling > 0 && target > w.ceiling {
			w.ceiling += (slowGrowth + 1/w.ceiling) * float64(count)
			target = min(target, w.ceiling)
		}
		w.resize(target)
	}
}

// measure updates the base round trip.
func (w *window) measure(s sample, now time.Time) {
	if w.base == 0 || s.roundTrip <= w.base || (w.baseOutdated(now) && s.inFlight <= minWindow) {
		w.base = s.roundTrip
		w.baseAt = now
		if latest := now.Add(w.base); w.pacedUntil.After(latest) { // the earlier base was far too long
			w.pacedUntil = latest
		}
	}
}

// lost adapts the window to an ack that shows count more pieces as lost.
func (w *window) lost(count int) {
	for range count {
		w.loss += (1 - w.loss) / lossMemory
	}
	before := w.pieces
	w.resize(max(w.pieces-float64(count), w.pieces/2))
	if count > 0 && w.loss > overflowLoss {
		w.ceiling = w.pieces
	} else if w.ceiling > 0 {
		w.ceiling -= before - w.pieces
	}
}

func (w *window) resize(pieces float64) { w.pieces = min(max(pieces, minWindow), maxWindow) }
