package outbox

import (
	"crypto/rand"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/queue"
)

const (
	// MaxBytes limits the jobs of all queues. One queue may have half of what the others leave.
	MaxBytes = 32 << 20
	// maxReceipts is the number of callers' keys that are remembered. The oldest makes way.
	maxReceipts = 1 << 16
	seriesBytes = 12
)

var halves = fair.Pool{Reserve: MaxBytes, Factor: 1}

// Line describes the jobs of one queue.
type Line struct {
	Queue string
	User  []string // who began it, as fair.Claim names users; a restart forgets that
	Jobs  int      // each job of a batch counts
	Bytes int
	// Obstacle is why the last attempt to forward has failed, or nil.
	Obstacle error

	series  []byte
	last    uint64 // the number of the newest job
	gone    uint64 // the jobs up to this number are forwarded or dropped
	swept   uint64 // those up to this number have left the file
	flowing bool   // the cluster has just taken jobs
}

// lineOf returns the line of a queue, or a new one.
func lineOf(lines map[string]Line, name string, user []string) Line {
	l, exists := lines[name]
	if !exists {
		l = Line{Queue: name, User: user, series: make([]byte, seriesBytes)}
		_, _ = rand.Read(l.series) // it never fails
	}
	return l
}

func (l Line) nextNumber() uint64 {
	if l.last == 0 {
		return startNumber()
	}
	return l.last + 1
}

func (l Line) with(j Job) Line {
	if l.last == 0 {
		l.gone = j.Number - 1
		l.swept = l.gone
	}
	l.last = j.Number
	l.Jobs += j.count()
	l.Bytes += j.cost()
	return l
}

// admits reports whether a put finds room beside these lines.
func admits(lines map[string]Line, p *Put) bool {
	user := p.User
	cost := p.addTo(Line{}).Bytes
	free := MaxBytes
	begun := make([]int, len(user)) // the lines of the user, and of each group around it
	for _, l := range lines {
		free -= l.Bytes
		for i := range min(len(user), len(l.User)) {
			if user[i] == l.User[i] {
				begun[i]++
			}
		}
	}
	own, exists := lines[p.Queue]
	if !exists && !fair.Queues.Admits(queue.MaxQueues-len(lines), 1, begun...) {
		return false
	}
	return halves.Admits(free, cost, own.Bytes) && fair.JobBytes.Admits(free, cost, own.Bytes)
}
