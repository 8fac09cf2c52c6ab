package outbox

import "crypto/rand"

const seriesBytes = 12

// Backlog describes the waiting jobs of one queue. Its positions always satisfy sweptUpTo <= goneUpTo <= last.
type Backlog struct {
	Queue string
	// User is the caller that began the backlog, as in fair.Claim. It is not stored, so after a restart each backlog
	// counts as a user of its own.
	User []string
	// Bytes is the size of its files.
	Bytes int
	// Obstacle is why the last attempt to forward has failed, or nil.
	Obstacle error

	files *chain
	// series is the Job.Series of new jobs, and puts counts those. The series is drawn when the backlog is created or
	// loaded.
	series []byte
	puts   uint64
	// last is the position of the newest job. Add raises it.
	last uint64
	// goneUpTo is the position up to which the jobs are forwarded. Forwarded raises it.
	goneUpTo uint64
	// sweptUpTo is the position up to which the card knows that. A sweep raises it.
	sweptUpTo uint64
	// flowing means that the cluster has just taken jobs, and more are waiting. Forwarded sets it, and Stalled clears
	// it.
	flowing bool
}

func newBacklog(files *chain, user []string) Backlog {
	bl := Backlog{Queue: files.name, User: user, Bytes: files.bytes(), files: files, series: make([]byte, seriesBytes), last: files.last}
	_, _ = rand.Read(bl.series) // Read never fails.
	bl.goneUpTo = files.gone()
	bl.sweptUpTo = bl.goneUpTo
	return bl
}

// Jobs returns the number of waiting jobs. Each job of a batch counts, and so does a damaged job until its turn comes.
func (bl Backlog) Jobs() int { return int(bl.last - bl.goneUpTo) }
