package queue

import (
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// offer is the next job of a queue for one idle worker.
type offer struct {
	job uint64 // 0: none
	// proof is the entry after which the workers of all older jobs must have been alive. It is the later one of those
	// that made the job ready, and that took the worker's lock.
	proof raft.Index
	// lapses is the cluster time at which the worker may get a better offer, or 0.
	lapses raft.Time
}

// offer leaves out the jobs that have fallen due since the last Take or Advance. The caller holds mu.
func (a *App) offer(w worker, now raft.Time) offer {
	x := a.jobs.queues[w.queue]
	waiting := x.byState[Waiting]
	if len(waiting) == 0 {
		return offer{}
	}
	if !a.isTracked() {
		return offer{job: waiting[0].id}
	}
	crew := a.crews.of[w.queue]
	first, _ := a.jobs.job(w.queue, waiting[0].id)
	var o offer
	switch rest := crew[w.token].restsUntil(); {
	case now < rest && crew.hasSound():
		return offer{lapses: rest}
	case crew[w.token].isBroken() && x.hasFresh(): // it may only have met bad jobs, which must not hold up good ones
		waiting = x.fresh
	case now < rest:
		return offer{lapses: rest}
	case first.isReserved(now) && crew.hasBetter(w.token, first.ID):
		o.lapses = first.Due + reserveFor
		waiting = x.fresh
	}
	if len(waiting) == 0 || x.holdsBack(waiting[0].id) {
		return o
	}
	o.job = waiting[0].id
	o.proof = max(a.jobs.keys.Changed(jobKey(w.queue, o.job)), w.token)
	return o
}

// isReserved reports whether a waiting job has lately ended a pause. A job with a deadline cannot afford to wait.
func (j Job) isReserved(now raft.Time) bool {
	if j.Due == 0 || j.Within != 0 {
		return false
	}
	return now < j.Due+reserveFor
}

// holdsBack reports whether an older job has asked that this one waits for it.
func (x index) holdsBack(id uint64) bool { return len(x.ordered) > 0 && x.ordered[0].id < id }

func (x index) hasFresh() bool { return len(x.fresh) > 0 && !x.holdsBack(x.fresh[0].id) }

// takeable counts the waiting jobs that no older one holds back.
func (x index) takeable() int {
	if len(x.ordered) == 0 {
		return len(x.byState[Waiting])
	}
	return x.byState[Waiting].before(place{id: x.ordered[0].id + 1})
}

// doubts reports whether an offer waits for a sign of life from the worker of a running job.
func (o offer) doubts(job uint64, r record) bool { return job < o.job && r.Heard < o.proof }

// isOpen reports whether a Take would get the job of an offer. The caller holds mu.
func (a *App) isOpen(queue string, o offer) bool {
	crew := a.crews.of[queue]
	isDoubted := func(running place) bool { return o.doubts(running.id, crew[raft.Index(running.rank)]) }
	return o.job != 0 && !slices.ContainsFunc(a.jobs.queues[queue].byState[Running], isDoubted)
}

// demand returns an offer that doubts every worker for whom an idle worker waits. The caller holds mu.
func (a *App) demand(queue string, now raft.Time) (all offer) {
	x := a.jobs.queues[queue]
	for token := range a.crews.of[queue] {
		if _, busy := x.runningUnder(token); busy {
			continue
		}
		o := a.offer(worker{queue, token}, now)
		all = offer{job: max(all.job, o.job), proof: max(all.proof, o.proof), lapses: earliest(all.lapses, o.lapses)}
	}
	return all
}
