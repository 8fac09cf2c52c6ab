package queue

import (
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// mustRunAlone reports whether a waiting job may not be part of a batch. A job that was handed out before may be the
// reason why its batch was not done, and only a single attempt can show that. The strict options promise something
// about each attempt at the job, whereas a batch that fails counts against no job.
func (j Job) mustRunAlone() bool {
	if j.isCommand() {
		return j.Failures > 0 || j.Returns >= aloneAt
	}
	hasStrictOption := j.Ordered || j.Within != 0 || j.MaxFailures == 1
	return j.Attempts > 0 || hasStrictOption
}

// collectBatch returns the job of an offer that can be taken, followed by the jobs that may go with it, up to most jobs
// in all. Each job is the one that the worker would get next if it took them one by one, so a batch does not change the
// order. The caller of each method in this file holds mu.
func (a *App) collectBatch(w worker, o offer, most int) []Job {
	batch := a.jobs.at(w.queue, o.job)
	if batch[0].mustRunAlone() {
		return batch
	}
	if batch[0].Returns >= inPartsAt {
		most = min(most, partJobs)
	}
	x := a.jobs.queues[w.queue]
	othersRun := len(x.byState[Running]) > 0
	batch = slices.Grow(batch, min(most, len(o.next)))
	size := len(batch[0].Value)
	for _, turn := range o.next {
		// The IDs in a batch must ascend, because the index lists a worker's jobs by ID, and a Done names the batch by
		// its first and last ID.
		if len(batch) >= most || turn.id < batch[len(batch)-1].ID {
			break
		}
		j, _ := a.jobs.job(w.queue, turn.id)
		size += len(j.Value)
		if j.mustRunAlone() || size > MaxBatchBytes {
			break
		}
		if x.holdsBack(turn) || (othersRun && !a.canBeTaken(w.queue, offer{job: turn, aliveAfter: a.aliveAfter(w, turn)})) {
			break
		}
		batch = append(batch, j)
	}
	return batch
}

// requeueBatch lets the jobs of a batch wait again in their old turns. No failure is counted, because nothing tells
// which of the jobs is at fault.
func (a *App) requeueBatch(batch []Job, hasFailed bool) {
	for i, j := range batch {
		if j.isCommand() {
			j = j.afterBatch(len(batch), hasFailed)
		}
		batch[i] = j.waitingAfresh()
	}
	a.jobs.storeOld(batch[0].Queue, batch)
}

// finishBatchLate applies the Done of a batch that is repeated, or comes after the end of its worker's lock.
func (a *App) finishBatchLate(c Command) Result {
	if front := a.jobs.front(c.Queue); front.isCommand() {
		return a.finishCommandsLate(c, front)
	}
	return a.finishJobsLate(c)
}

// finishJobsLate removes the jobs of a batch that no other worker has taken since. The outcome is JobLost if a job of the
// batch is still there under a later receipt. The first job alone cannot tell that, because another worker may have
// done it.
func (a *App) finishJobsLate(c Command) (result Result) {
	var done []Job
	for j := range a.jobs.from(c.Queue, c.ID) {
		if j.ID > c.Last {
			break
		}
		if j.Receipt == c.Receipt {
			done = append(done, j)
		} else if j.Receipt > c.Receipt {
			result.Outcome = JobLost
		}
	}
	for _, j := range done {
		a.jobs.remove(j)
	}
	return result
}

// restartBatch gives a new receipt to the jobs that a Drop has left of a worker's batch. The worker thus learns that it
// must stop, and gets those jobs with its next take. They stay running meanwhile, because another worker would
// otherwise begin them while this worker is still at work.
func (a *App) restartBatch(w worker, receipt raft.Index) {
	for _, j := range a.jobs.heldBy(w) {
		a.jobs.store(j.taken(j.Device(), j.Token, receipt))
	}
}
