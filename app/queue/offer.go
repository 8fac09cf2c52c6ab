package queue

import (
	"github.com/edgeraft/edgeraft/raft"
)

// offer is the job that one idle worker would get next. The worker may have to wait for it: see canBeTaken.
type offer struct {
	// job is the turn of the offered job. Its ID is 0 if there is no job for this worker.
	job place
	// next has the turns of the jobs that the worker would get afterwards.
	next places
	// aliveAfter is the index of the entry after which the workers of all older running jobs must have been heard. It
	// is the later of the entry that made the job ready and the entry that granted this worker's lock. A worker that
	// died before either entry may have left an older job, which has to begin first.
	aliveAfter raft.Index
	// changesAt is the cluster time at which the worker may get a better offer without any new entry, or 0.
	changesAt raft.Time
}

// offer returns the offer for a worker. It does not see the jobs that have fallen due since the last Take or Advance.
// The caller holds mu.
func (a *App) offer(w worker, now raft.Time) offer {
	x := a.jobs.queues[w.queue]
	if x.commands > 0 {
		return x.frontOffer()
	}
	if len(x.byTurn) == 0 {
		return offer{}
	}
	if !a.hasWorkerRules() {
		return offer{job: x.byTurn[0]}
	}
	next, changesAt := a.choose(w, now)
	if len(next) == 0 || x.holdsBack(next[0]) {
		return offer{changesAt: changesAt}
	}
	return offer{job: next[0], next: next[1:], aliveAfter: a.aliveAfter(w, next[0]), changesAt: changesAt}
}

// aliveAfter returns offer.aliveAfter for a worker and a waiting job.
func (a *App) aliveAfter(w worker, turn place) raft.Index {
	return max(a.jobs.keys.Changed(jobKey(w.queue, turn.id)), w.token)
}

// choose returns the turns of the waiting jobs that a worker may take, and the time at which that choice may change. A
// worker that seems broken may only have met bad jobs, so no job is left untried for that reason alone.
func (a *App) choose(w worker, now raft.Time) (turns places, changesAt raft.Time) {
	x := a.jobs.queues[w.queue]
	workers := a.workers.byQueue[w.queue]
	r := workers[w.token]
	first, _ := a.jobs.job(w.queue, x.byTurn[0].id)
	mayRotate := len(workers) == 1 && len(x.ordered) == 0
	switch backoffEnd := r.backoffUntil(); {
	case now < backoffEnd && workers.hasUsableIdleWorker(x):
		// Only a broken worker has a backoff. It leaves all jobs to the idle worker that is not broken.
		return nil, backoffEnd
	case r.isBroken() && x.hasFresh():
		// No better worker is idle, and a job that has not failed may show that this worker works after all.
		return x.fresh, 0
	case now < backoffEnd:
		// Only retries are left, and a broken worker would use them up quickly.
		return nil, backoffEnd
	case r.isBroken() && mayRotate:
		// A lone broken worker takes the retry that has waited longest, and not the oldest job. Each job thus gets its
		// next attempt before any job loses its last one. Ordered jobs rule that out, because they may hold the chosen
		// job back.
		longest, _ := a.jobs.job(w.queue, x.retries[0].id)
		return places{longest.turn()}, 0
	case first.isReserved(now) && workers.hasBetterWorker(w.token, first.ID):
		// The oldest job is reserved for another worker. This worker takes a job that has not failed, or else a retry
		// whose reservation has ended.
		if x.hasFresh() {
			return x.fresh, first.Due + retryReservation
		}
		longest, _ := a.jobs.job(w.queue, x.retries[0].id)
		if longest.isReserved(now) {
			return nil, longest.Due + retryReservation
		}
		return places{longest.turn()}, first.Due + retryReservation
	}
	return x.byTurn, 0
}

// isReserved reports whether a waiting job is a retry whose reservation for a better worker has not ended. A job with a
// deadline is never reserved, because it cannot afford to wait.
func (j Job) isReserved(now raft.Time) bool {
	if j.Due == 0 || j.Within != 0 {
		return false
	}
	return now < j.Due+retryReservation
}

// holdsBack reports whether the job with this turn must wait for an older job with Terms.Ordered.
func (x queueIndex) holdsBack(turn place) bool {
	return len(x.ordered) > 0 && x.ordered[0].isBefore(turn)
}

func (x queueIndex) hasFresh() bool { return len(x.fresh) > 0 && !x.holdsBack(x.fresh[0]) }

// takeable counts the waiting jobs that no older job holds back.
func (x queueIndex) takeable() int {
	if x.commands > 0 {
		return 1
	}
	if len(x.ordered) == 0 {
		return len(x.byTurn)
	}
	return x.byTurn.before(place{x.ordered[0].rank, x.ordered[0].id + 1})
}

// awaitsSign reports whether the offer waits for a sign of life from the worker of the running job j. r is the record
// of that worker.
func (o offer) awaitsSign(j Job, r workerRecord) bool {
	return j.turn().isBefore(o.job) && r.Heard < o.aliveAfter
}

// canBeTaken reports whether a Take would get the job of an offer now. The caller holds mu.
func (a *App) canBeTaken(queue string, o offer) bool {
	for _, running := range a.jobs.queues[queue].firstRunning() {
		r := a.workers.byQueue[queue][raft.Index(running.rank)]
		if r.Heard >= o.aliveAfter {
			// The worker has been heard, so its job need not be decoded.
			continue
		}
		if j, _ := a.jobs.job(queue, running.id); o.awaitsSign(j, r) {
			return false
		}
	}
	return o.job.id != 0
}

// combinedOffer merges the offers of all idle workers of a queue. The result awaits a sign from every worker from which
// any of those offers awaits one. The caller holds mu.
func (a *App) combinedOffer(queue string, now raft.Time) (all offer) {
	x := a.jobs.queues[queue]
	for token := range a.workers.byQueue[queue] {
		if _, busy := x.runningUnder(token); busy {
			continue
		}
		o := a.offer(worker{queue, token}, now)
		if all.job.isBefore(o.job) {
			all.job = o.job
		}
		all.aliveAfter = max(all.aliveAfter, o.aliveAfter)
		all.changesAt = earliest(all.changesAt, o.changesAt)
	}
	return all
}
