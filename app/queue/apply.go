package queue

import (
	"cmp"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// The reasons of failures that no worker has reported.
const (
	workerGone    = "the worker ended, or lost contact with the cluster"
	oftenReturned = "its workers were interrupted again and again"
)

// apply carries out a command. The caller of each method in this file holds mu.
func (a *App) apply(e raft.Entry) Result {
	c, ok := decode(e.Data)
	if !ok || a.locks.Level() < lock.LevelQueues {
		return Result{Outcome: Malformed}
	}
	switch {
	case c.Kind == Put:
		return a.put(c, e.Index)
	case c.Kind == Take:
		return a.take(c, e)
	case c.endsAttempt():
		return a.endAttempt(c, e.Time)
	}
	return a.retryOrDrop(c)
}

// fits reports whether a queue may grow by cost, given the room in the state.
func fits(queueBytes, cost, room int) bool { return room-cost >= max(queueBytes+cost, ReservedBytes) }

func (a *App) put(c Command, index raft.Index) Result {
	j := Job{Queue: c.Queue, ID: max(a.jobs.lastID()+1, uint64(index)), Value: c.Value}
	j.MaxFailures = uint16(c.Attempts)
	x, exists := a.jobs.queues[c.Queue]
	if !exists && len(a.jobs.queues) >= MaxQueues {
		return Result{Outcome: TooMany}
	}
	if !fits(x.bytes, c.Cost(), a.jobs.keys.Room()) {
		return Result{Outcome: Full}
	}
	a.jobs.setLastID(j.ID)
	a.jobs.store(j.waiting())
	return Result{ID: j.ID}
}

func (a *App) take(c Command, e raft.Entry) Result {
	if !a.locks.Holds(c.Lock, c.Token) {
		return Result{Outcome: LockLost}
	}
	if j, has := a.jobs.runningUnder(c.Queue, c.Token); has {
		return Result{ID: j.ID}
	}
	due := a.jobs.queues[c.Queue].due(e.Time)
	for _, j := range a.jobs.at(c.Queue, due[:min(len(due), maxBatch)]...) {
		a.jobs.store(j.waiting())
	}
	waiting := a.jobs.queues[c.Queue].byState[Waiting]
	if len(waiting) == 0 {
		a.idle.join(worker{c.Queue, c.Token})
		return Result{}
	}
	j, _ := a.jobs.job(c.Queue, waiting[0].id)
	a.jobs.store(j.taken(a.locks.Lock(c.Lock).Owner, c.Token, e.Index))
	a.idle.served(worker{c.Queue, c.Token})
	return Result{ID: j.ID}
}

func (a *App) endAttempt(c Command, now raft.Time) Result {
	j, there := a.jobs.job(c.Queue, c.ID)
	if !there {
		return Result{} // a repetition, or another worker has done it
	}
	if j.Receipt != c.Receipt {
		return Result{Outcome: JobLost}
	}
	if j.State == Running {
		a.idle.join(worker{j.Queue, j.Token})
	}
	switch {
	case c.Kind == Done:
		a.jobs.remove(j)
	case j.State != Running: // the attempt has ended before
	case c.Kind == Return && j.Returns < freeReturns:
		j.Returns++
		a.jobs.store(j.waiting())
	default:
		if c.Kind == Return {
			c.Reason = oftenReturned
		}
		j.Due = now + j.pause()
		a.jobs.store(j.failed(Paused, a.ifRoom(c.Reason)))
	}
	return Result{}
}

// ifRoom leaves out a reason that would take the last room of the keys.
func (a *App) ifRoom(reason string) string {
	if a.jobs.keys.Room() < ReservedBytes/2 {
		return ""
	}
	return reason
}

// reclaim takes the jobs back from a lock that has ended. That counts as a failure, because the job may be
// what kills its workers.
func (a *App) reclaim(token raft.Index) {
	a.idle.leave(token)
	for _, name := range a.jobs.names() {
		if j, has := a.jobs.runningUnder(name, token); has {
			a.jobs.store(j.failed(Waiting, a.ifRoom(workerGone)))
		}
	}
}

func (a *App) retryOrDrop(c Command) Result {
	result := Result{Last: cmp.Or(c.Last, a.jobs.lastID())}
	var batch []Job
	for j := range a.jobs.from(c.Queue, c.ID) {
		if j.ID > result.Last {
			break
		}
		if len(batch) == maxBatch {
			result.ID = j.ID
			break
		}
		batch = append(batch, j)
	}
	for _, j := range batch {
		switch {
		case c.State != 0 && j.State != c.State:
		case c.Kind == Drop:
			a.jobs.remove(j)
			result.Count++
		case j.State == Failed || j.State == Paused:
			j.Failures = 0
			j.Returns = 0
			a.jobs.store(j.waiting())
			result.Count++
		}
	}
	return result
}
