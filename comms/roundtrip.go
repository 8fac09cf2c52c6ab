package comms

import "time"

const (
	// maxAckDelay is the time for which the ack of a short message waits for another short message
	// that can carry it. It lets a fast disk store an entry, and a loss costs this much more.
	maxAckDelay = 4 * time.Millisecond
	// timerSlack allows for the timers of both devices, each of which may be a millisecond late.
	timerSlack = 2 * time.Millisecond
	// firstTimeout applies until a round trip is measured.
	firstTimeout = 100 * time.Millisecond
)

// roundTrip estimates the round trip to a device, as in RFC 9002, sections 5 and 6.2.1. The zero
// value is ready for use.
type roundTrip struct {
	smooth    time.Duration // 0: unknown
	deviation time.Duration
}

// record takes a measured round trip.
func (r *roundTrip) record(took time.Duration) {
	took = max(took, time.Microsecond)
	if r.smooth == 0 {
		r.smooth = took
		r.deviation = took / 8 // less than in the RFC, because two followers measure only once before an election
		return
	}
	r.deviation += ((r.smooth - took).Abs() - r.deviation) / 4
	r.smooth += (took - r.smooth) / 8
}

// timeout returns the time after which an ack is overdue.
func (r *roundTrip) timeout() time.Duration {
	if r.smooth == 0 {
		return firstTimeout
	}
	return r.smooth + max(4*r.deviation, timerSlack) + maxAckDelay
}
