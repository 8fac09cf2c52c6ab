package outbox

import (
	"crypto/rand"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/queue"
)

const (
	// MaxBytes limits the jobs of all queues together.
	MaxBytes = 32 << 20
	// maxAcceptedKeys is the number of callers' idempotency keys that are remembered. Beyond it, the oldest is
	// forgotten.
	maxAcceptedKeys = 1 << 16
	seriesBytes     = 12
)

// halfOfRoom makes a backlog leave as much room free as it takes.
var halfOfRoom = fair.Pool{Reserve: MaxBytes, Factor: 1}

// Backlog describes the waiting jobs of one queue. Its numbers always satisfy sweptUpTo <= goneUpTo <= last.
type Backlog struct {
	Queue string
	// User is the caller that began the backlog, as in fair.Claim. It is not stored, so after a restart each backlog
	// counts as a user of its own.
	User []string
	// Jobs is the number of waiting jobs. Each job of a batch counts.
	Jobs  int
	Bytes int
	// Obstacle is why the last attempt to forward has failed, or nil.
	Obstacle error

	// series is the Job.Series that new jobs get. It is drawn when the backlog is created or loaded.
	series []byte
	// last is the number of the newest job. Add raises it.
	last uint64
	// goneUpTo is the number up to which the jobs are forwarded. Forwarded raises it.
	goneUpTo uint64
	// sweptUpTo is the number up to which the jobs have left the file. Each commit raises it.
	sweptUpTo uint64
	// flowing means that the cluster has just taken jobs, and more are waiting. Forwarded sets it, and Stalled clears
	// it.
	flowing bool
}

// backlogOf returns the backlog of a queue, or a new and empty one.
func backlogOf(backlogs map[string]Backlog, name string, user []string) Backlog {
	bl, exists := backlogs[name]
	if !exists {
		bl = Backlog{Queue: name, User: user, series: make([]byte, seriesBytes)}
		_, _ = rand.Read(bl.series) // Read never fails.
	}
	return bl
}

func (bl Backlog) nextNumber() uint64 {
	if bl.last == 0 {
		return startNumber()
	}
	return bl.last + 1
}

func (bl Backlog) with(j Job) Backlog {
	if bl.last == 0 {
		bl.goneUpTo = j.Number - 1
		bl.sweptUpTo = bl.goneUpTo
	}
	bl.last = j.Number
	bl.Jobs += j.count()
	bl.Bytes += j.cost()
	return bl
}

// admits reports whether a put finds room beside these backlogs. The number of backlogs is shared among the users, and
// the bytes among the queues.
func admits(backlogs map[string]Backlog, p *Put) bool {
	user := p.User
	cost := p.cost()
	free := MaxBytes
	// backlogsOfUser counts the backlogs that the user has begun, and those of each group around the user.
	backlogsOfUser := make([]int, len(user))
	for _, bl := range backlogs {
		free -= bl.Bytes
		for i := range min(len(user), len(bl.User)) {
			if user[i] == bl.User[i] {
				backlogsOfUser[i]++
			}
		}
	}
	own, exists := backlogs[p.Queue]
	if !exists && !fair.Queues.Admits(queue.MaxQueues-len(backlogs), 1, backlogsOfUser...) {
		return false
	}
	return halfOfRoom.Admits(free, cost, own.Bytes) && fair.JobBytes.Admits(free, cost, own.Bytes)
}
