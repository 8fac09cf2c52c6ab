package comms

import "time"

const (
	// batchSample is the number of pieces after which batching is judged. It fails if more than half of the pieces are
	// lost.
	batchSample = 16
	// The time without batches grows with each failure in a row. So a short outage costs little processor time, and a
	// lasting fault costs few pieces.
	firstBatchPause = 2 * time.Second
	batchBackoff    = 4
	maxBatchPause   = 10 * time.Minute
)

// batching decides whether the pieces of a burst leave as one batch. Some network cards and filters lose batches
// without an error, and pass single packets. The zero value allows batches. The caller passes the time.
type batching struct {
	// arrived and lost count the pieces of the present sample.
	arrived, lost int
	// pause is the length of the last pause, or 0 after a good sample.
	pause    time.Duration
	resumeAt time.Time
}

func (b *batching) allowed(now time.Time) bool { return !now.Before(b.resumeAt) }

// record counts the outcome of a piece that has left in a batch.
func (b *batching) record(arrived bool, now time.Time) {
	switch {
	case !b.allowed(now): // the piece left before the pause began
		return
	case arrived:
		b.arrived++
	default:
		b.lost++
	}
	switch {
	case b.arrived+b.lost < batchSample:
	case b.lost > b.arrived:
		pause := min(max(b.pause*batchBackoff, firstBatchPause), maxBatchPause)
		*b = batching{pause: pause, resumeAt: now.Add(pause)}
	default:
		*b = batching{}
	}
}
