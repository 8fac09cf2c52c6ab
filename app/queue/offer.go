package queue

import (
	"github.com/edgeraft/edgeraft/raft"
)

// offer is the next job of a queue for one idle worker.
type offer struct {
	job  place  // its turn; the ID 0 stands for none
	next places // the turns of the jobs that the worker would get after it
	// proof is the entry after which the workers of all older jobs must have been alive. It is the later one of those
	// that made the job ready, and that took the worker's lock.
	proof raft.Index
	// lapses is the cluster time at which the worker may get a better offer, or 0.
	lapses raft.Time
}

// offer leaves out the jobs that have fallen due since the last Take or Advance. The caller holds mu.
func (a *App) offer(w worker, now raft.Time) offer {
	x := a.jobs.queues[w.queue]
	if len(x.ready) == 0 {
		return offer{}
	}
	if !a.isTracked() {
		return offer{job: x.ready[0]}
	}
	next, lapses := a.choose(w, now)
	if len(next) == 0 || x.holdsBack(next[0]) {
		return offer{lapses: lapses}
	}
	return offer{job: next[0], next: next[1:], proof: a.proof(w, next[0]), lapses: lapses}
}

// proof is offer.proof for a waiting job.
func (a *App) proof(w worker, turn place) raft.Index {
	return max(a.jobs.keys.Changed(jobKey(w.queue, turn.id)), w.token)
}

// choose returns the turns of the waiting jobs that a worker may have, and when that choice lapses. A worker that
// seems broken may only have met bad jobs, so no job waits untried because of it.
func (a *App) choose(w worker, now raft.Time) (turns places, lapses raft.Time) {
	x := a.jobs.queues[w.queue]
	crew := a.crews.of[w.queue]
	r := crew[w.token]
	first, _ := a.jobs.job(w.queue, x.ready[0].id)
	mayRotate := len(crew) == 1 && len(x.ordered) == 0
	switch rest := r.restsUntil(); {
	case now < rest && crew.hasSoundIdler(x):
		return nil, rest
	case r.isBroken() && x.hasFresh():
		return x.fresh, 0
	case now < rest:
		return nil, rest
	case r.isBroken() && mayRotate: // each job gets its next attempt before any loses its last
		longest, _ := a.jobs.job(w.queue, x.retries[0].id)
		return places{longest.turn()}, 0
	case first.isReserved(now) && crew.hasBetter(w.token, first.ID):
		if x.hasFresh() {
			return x.fresh, first.Due + reserveFor
		}
		longest, _ := a.jobs.job(w.queue, x.retries[0].id)
		if longest.isReserved(now) {
			return nil, longest.Due + reserveFor
		}
		return places{longest.turn()}, first.Due + reserveFor
	}
	return x.ready, 0
}

// isReserved reports whether a waiting job has lately ended a pause. A job with a deadline cannot afford to wait.
func (j Job) isReserved(now raft.Time) bool {
	if j.Due == 0 || j.Within != 0 {
		return false
	}
	return now < j.Due+reserveFor
}

// holdsBack reports whether an older job has asked that this one waits for it.
func (x index) holdsBack(turn place) bool { return len(x.ordered) > 0 && x.ordered[0].isBefore(turn) }

func (x index) hasFresh() bool { return len(x.fresh) > 0 && !x.holdsBack(x.fresh[0]) }

// takeable counts the waiting jobs that no older one holds back.
func (x index) takeable() int {
	if len(x.ordered) == 0 {
		return len(x.ready)
	}
	return x.ready.before(place{x.ordered[0].rank, x.ordered[0].id + 1})
}

// doubts reports whether an offer waits for a sign of life from the worker of a running job.
func (o offer) doubts(j Job, r record) bool { return j.turn().isBefore(o.job) && r.Heard < o.proof }

// isOpen reports whether a Take would get the job of an offer. The caller holds mu.
func (a *App) isOpen(queue string, o offer) bool {
	for _, running := range a.jobs.queues[queue].firstRunning() {
		r := a.crews.of[queue][raft.Index(running.rank)]
		if r.Heard >= o.proof {
			continue // the usual case reads no job
		}
		if j, _ := a.jobs.job(queue, running.id); o.doubts(j, r) {
			return false
		}
	}
	return o.job.id != 0
}

// demand returns an offer that doubts every worker for whom an idle worker waits. The caller holds mu.
func (a *App) demand(queue string, now raft.Time) (all offer) {
	x := a.jobs.queues[queue]
	for token := range a.crews.of[queue] {
		if _, busy := x.runningUnder(token); busy {
			continue
		}
		o := a.offer(worker{queue, token}, now)
		if all.job.isBefore(o.job) {
			all.job = o.job
		}
		all.proof = max(all.proof, o.proof)
		all.lapses = earliest(all.lapses, o.lapses)
	}
	return all
}
