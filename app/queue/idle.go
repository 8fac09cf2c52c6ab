package queue

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// maxIdleWorkers limits the list of idle workers. A full list forgets its first worker.
const maxIdleWorkers = 2 * lock.MaxSessions

// worker names one lock in one queue. A program that takes jobs from two queues under one lock is two workers.
type worker struct {
	queue string
	token raft.Index
}

// idleWorkers lists the workers without a job, the longest idle first. All devices learn the list from the log, so they
// agree whose agent proposes to take a new job. Otherwise each job would cost one entry for each idle worker.
//
// The list is only advice. No result of a command depends on it, and snapshots leave it out.
type idleWorkers []worker

func (l *idleWorkers) join(w worker) {
	if slices.Contains(*l, w) {
		return
	}
	if len(*l) == maxIdleWorkers {
		*l = (*l)[1:]
	}
	*l = append(*l, w)
}

// served removes a worker that has got a job, and the workers of its queue that were ahead of it. Those workers have
// let their turn pass, so they may be dead, and would delay each further job.
func (l *idleWorkers) served(w worker) {
	end := slices.Index(*l, w) + 1
	others := slices.DeleteFunc((*l)[:end], func(ahead worker) bool { return ahead.queue == w.queue })
	*l = append(others, (*l)[end:]...)
}

func (l *idleWorkers) leave(token raft.Index) {
	*l = slices.DeleteFunc(*l, func(w worker) bool { return w.token == token })
}

// ahead counts the idle workers of the same queue that go before w. The count is 0 if w is not in the list.
func (l *idleWorkers) ahead(w worker) (n int) {
	for _, other := range (*l)[:max(slices.Index(*l, w), 0)] {
		if other.queue == w.queue {
			n++
		}
	}
	return n
}
