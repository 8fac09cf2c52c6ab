package comms

import "time"

const (
	// The window counts pieces. The initial window holds a Raft message of the default size. The largest window fills
	// 100 Mbit/s at a round trip of 100 ms.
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
	pieces float64
	// base is the shortest round trip, or 0 while it is unknown. baseAt is when it was measured.
	base   time.Duration
	baseAt time.Time
	// loss is the moving average of the share of lost pieces.
	loss float64
	// ceiling is the size above which the window grows only slowly, or 0 if no queue has overflowed.
	ceiling float64
	// pacedUntil is when the sent pieces have used up their share of the round trip.
	pacedUntil time.Time
}

// sample is what an ack tells about the newest piece that it covers.
type sample struct {
	roundTrip time.Duration
	// inFlight counts the pieces in flight after the piece left, including that piece.
	inFlight int
	// delivered counts the pieces that were acknowledged during the round trip, including that piece.
	delivered int
}

func newWindow() window { return window{pieces: initialWindow} }

// limit returns how many pieces may be in flight. While the base is outdated, the limit is minimal, so that the queue
// runs empty and the base can be measured again.
func (w *window) limit(now time.Time) int {
	if w.baseOutdated(now) {
		return minWindow
	}
	return int(w.pieces)
}

func (w *window) baseOutdated(now time.Time) bool {
	return w.base != 0 && now.Sub(w.baseAt) > baseLife
}

// burstLength returns how many of the wanted pieces may leave now. A window holds at least four bursts, so that the
// link stays busy while an ack is under way. A burst waits until all of it fits, because a short burst costs as many
// system calls and acks as a long one.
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
	// The target is what the path delivers in the allowed round trip. The window moves towards it by at most half a
	// piece down, or one piece up, for each acknowledged piece.
	target := float64(s.delivered) * float64(allowed) / float64(s.roundTrip)
	switch {
	case s.roundTrip > allowed && target < w.pieces:
		w.resize(max(target, w.pieces-float64(count)/2))
	// The window grows only while at least half of it is in use, because an unused window proves nothing about the
	// path.
	case target > w.pieces && float64(2*s.inFlight) >= w.pieces:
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
		// If the earlier base was far too long, the pause that was computed from it is cut short.
		if latest := now.Add(w.base); w.pacedUntil.After(latest) {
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
