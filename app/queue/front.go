package queue

import (
	"math"

	"github.com/edgeraft/edgeraft/raft"
)

// This file has the rules by which a queue of commands is worked off: from its front, and one attempt at a time. Only
// the first jobs of such a queue are ever running or paused. The caller of each method of App holds mu.

const (
	// A batch that is not done raises the Returns of its commands, because any of them may be the cause. From inPartsAt on
	// they come in parts of up to partJobs, and from aloneAt on one by one. The parts find a bad command, or get over a
	// passing failure, in tens of attempts where single ones would need a thousand. A batch that was interrupted once comes
	// again whole, since the usual cause is the restart of its worker.
	inPartsAt = 2
	aloneAt   = 3
	partJobs  = 32
	// stuckAfter is the number of failures from which a command needs a person. A plain job is set aside after as many.
	stuckAfter = 5
)

func (j Job) isCommand() bool { return j.Index != 0 }

// frontOffer is the offer of a queue of commands. Its places have the rank 0, so the IDs alone decide the order.
func (x queueIndex) frontOffer() offer {
	waiting := x.byState[Waiting]
	if len(waiting) < x.commands {
		return offer{}
	}
	return offer{job: waiting[0], next: waiting[1:]}
}

// front returns the first job of a queue, or the zero Job.
func (t *jobTable) front(queue string) Job {
	for j := range t.from(queue, 0) {
		return j
	}
	return Job{}
}

// afterBatch returns a command whose batch of so many jobs has ended without a Done.
func (j Job) afterBatch(jobs int, hasFailed bool) Job {
	switch {
	case !hasFailed:
		j.Returns++
	case jobs > partJobs:
		j.Returns = inPartsAt
	default:
		j.Returns = aloneAt
	}
	return j
}

// failCommand returns a command after a failed attempt. Every failure counts, because none sets the command aside.
func (a *App) failCommand(j Job, next State, reason string) Job {
	a.clearSuspectsAfter(j)
	j.State = next
	j.Reason = a.reasonIfRoom(reason)
	j.Failures = min(j.Failures, math.MaxUint16-1) + 1
	return j
}

// clearSuspectsAfter lets batches resume after a command that has failed alone, and so explains the failure of its batch.
func (a *App) clearSuspectsAfter(culprit Job) {
	var cleared []Job
	for j := range a.jobs.from(culprit.Queue, culprit.ID+1) {
		if j.Returns == 0 {
			break
		}
		j.Returns = 0
		cleared = append(cleared, j)
	}
	for _, j := range cleared {
		// The index stays valid, because it does not depend on Returns.
		a.jobs.keys.Set(jobKey(j.Queue, j.ID), j.encode())
	}
}

// stuckCommand returns the ID of the command that holds a queue because it keeps failing, or 0.
func (a *App) stuckCommand(queue string) uint64 {
	j := a.jobs.front(queue)
	if j.isCommand() && (j.Failures >= stuckAfter || j.Returns >= freeReturns) {
		return j.ID
	}
	return 0
}

// finishCommandsLate applies the Done of a batch of commands that is repeated, or comes after the end of its worker's
// lock. The Done counts only if the queue has not moved since. Otherwise another worker would repeat the first commands
// of the batch without the later ones, and so undo those.
func (a *App) finishCommandsLate(c Command, front Job) Result {
	isUntouched := front.ID == c.ID && front.Receipt == c.Receipt
	if front.ID <= c.Last && !isUntouched {
		return Result{Outcome: JobLost}
	}
	return a.finishJobsLate(c)
}

// lastPart is nextPart for the commands from the ID first to last. It goes from the newest to the oldest, because a worker
// would otherwise get a command from the middle of the queue between two parts of a Drop. A running batch is never split.
func (a *App) lastPart(queue string, first, last uint64) (jobs []Job, rest Result) {
	waiting := a.jobs.queues[queue].byState[Waiting]
	waiting = waiting[waiting.before(place{id: first}):]
	waiting = waiting[:waiting.before(place{id: last})]
	if len(waiting) > maxJobsPerEntry {
		rest.ID = max(first, 1)
		first = waiting[len(waiting)-maxJobsPerEntry].id
		rest.Last = first - 1
	}
	for j := range a.jobs.from(queue, first) {
		if j.ID > last {
			break
		}
		jobs = append(jobs, j)
	}
	return jobs, rest
}

// resumeAtFront gives the first command of a restored queue to the worker that has a command of the replaced state. The
// new receipt makes the worker stop. The command is running meanwhile, so that no second worker begins.
func (a *App) resumeAtFront(running Job, receipt raft.Index) {
	if front := a.jobs.front(running.Queue); front.State == Waiting {
		a.jobs.store(front.taken(running.Device(), running.Token, receipt))
	}
}
