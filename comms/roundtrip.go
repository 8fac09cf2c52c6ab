package comms

import (
	"slices"
	"time"
)

const (
	// maxAckDelay is how long the ack of a short message waits for another short message that can carry the ack. The
	// delay lets a fast disk store an entry, and makes each loss cost this much more.
	maxAckDelay = 4 * time.Millisecond
	// timerSlack allows for the timers of both devices, each of which may be a millisecond late.
	timerSlack = 2 * time.Millisecond
	// firstTimeout applies until a round trip is measured.
	firstTimeout = 100 * time.Millisecond
	// roundTripMemory is the number of round trips that count. After roundTripLife without a measurement, the next
	// measurement replaces them all.
	roundTripMemory = 8
	roundTripLife   = 10 * time.Second
)

// roundTrip has the last round trips to a device. Unlike an average, it follows a growing queue at once, and forgets a
// slow period after a few measurements. The zero value is ready for use.
type roundTrip struct {
	// last has the newest round trip first. Unused elements are 0.
	last     [roundTripMemory]time.Duration
	measured time.Time
}

// record takes a round trip that has ended now.
func (r *roundTrip) record(took time.Duration, now time.Time) {
	if now.Sub(r.measured) > roundTripLife {
		clear(r.last[:])
	}
	copy(r.last[1:], r.last[:])
	r.last[0] = max(took, time.Microsecond)
	r.measured = now
}

// timeout returns the time after which an ack is overdue. The margin of an eighth is that of RFC 9002, section 6.1.2.
func (r *roundTrip) timeout() time.Duration {
	longest := slices.Max(r.last[:])
	if longest == 0 {
		return firstTimeout
	}
	return longest + max(longest/8, timerSlack) + maxAckDelay
}

// exceeds reports whether two round trips in a row have taken longer than limit.
func (r *roundTrip) exceeds(limit time.Duration) bool { return min(r.last[0], r.last[1]) > limit }
