package queue

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// maxLine is the length beyond which a line forgets its first worker.
const maxLine = 2 * lock.MaxSessions

type worker struct {
	queue string
	token raft.Index
}

// line has the idle workers, the longest idle first. All devices learn it from the log, so they agree who proposes
// to take a new job. Otherwise each job would cost an entry for each idle worker. The line is only advice: no result
// depends on it, and it is not in snapshots.
type line []worker

func (l *line) join(w worker) {
	if slices.Contains(*l, w) {
		return
	}
	if len(*l) == maxLine {
		*l = (*l)[1:]
	}
	*l = append(*l, w)
}

// served removes a worker, and those of its queue that were ahead. They let their turn pass, and may be dead.
func (l *line) served(w worker) {
	end := slices.Index(*l, w) + 1
	others := slices.DeleteFunc((*l)[:end], func(ahead worker) bool { return ahead.queue == w.queue })
	*l = append(others, (*l)[end:]...)
}

func (l *line) leave(token raft.Index) {
	*l = slices.DeleteFunc(*l, func(w worker) bool { return w.token == token })
}

// ahead counts the workers of the same queue that go first. A worker that is not in the line has none.
func (l *line) ahead(w worker) (n int) {
	for _, other := range (*l)[:max(slices.Index(*l, w), 0)] {
		if other.queue == w.queue {
			n++
		}
	}
	return n
}
