package queue

import (
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// The reasons that no worker has reported.
const (
	workerGone    = "the worker ended, or lost contact with the cluster"
	oftenReturned = "its workers were interrupted again and again"
	oftenUnheard  = "its workers vanish as soon as they get it"
	tooLate       = "it did not begin in time"
	noTimeToRetry = "no time was left for another attempt after: "
	maybeLate     = "it is too late, or no device knows how much time has passed since its put"
)

// endAttempt applies a report on an attempt. The caller of each method in this file holds mu.
func (a *App) endAttempt(c Command, e raft.Entry) Result {
	now := e.Time
	j, there := a.jobs.job(c.Queue, c.ID)
	attemptRuns := j.State == Running && j.Receipt == c.Receipt
	if c.finishesBatch() && !attemptRuns {
		return a.finishLate(c)
	}
	if !there {
		return Result{} // a repetition, or another worker has done it
	}
	if j.Receipt != c.Receipt {
		return Result{Outcome: JobLost}
	}
	if j.State != Running {
		a.endLate(c, j)
		return Result{}
	}
	w := j.worker()
	a.idle.join(w)
	a.track(w, func(r *record) { r.Active = now })
	switch batch := a.jobs.heldBy(w); {
	case c.Kind == Done:
		for _, done := range batch {
			a.jobs.remove(done)
		}
		a.track(w, func(r *record) { r.noteDone(e.Index) })
	case len(batch) > 1:
		a.breakUp(batch)
	case c.Kind == Fail:
		a.pause(j, c.Reason, now)
		a.track(w, func(r *record) {
			oldest, _ := a.jobs.job(j.Queue, r.Streak.OldestJob)
			r.Streak.add(j, oldest, e.Index)
		})
	case c.Kind == Expire:
		a.expire(j, maybeLate)
	case c.Unstarted:
		a.requeue(j)
	case j.Returns < freeReturns:
		j.Returns++
		a.requeue(j)
	default:
		a.pause(j, oftenReturned, now)
	}
	return Result{}
}

// endLate applies a report that is repeated, or comes after the end of its worker's lock.
func (a *App) endLate(c Command, j Job) {
	switch {
	case c.Kind == Done:
		a.jobs.remove(j)
	case c.Unstarted && j.State == Failed:
		// The worker was alive with the job in hand, but knows better. A job that is late is set aside again.
		j.Failures = min(j.Failures, j.MaxFailures-1)
		a.requeue(j)
	}
}

// expire sets a job aside. One that has failed keeps the reason, because that has made it late.
func (a *App) expire(j Job, reason string) {
	if j.Failures > 0 {
		reason = noTimeToRetry + j.Reason
	}
	j.State = Failed
	j.Reason = a.ifRoom(strings.ToValidUTF8(reason[:min(len(reason), MaxReasonBytes)], ""))
	a.jobs.store(j)
}

// requeue puts a job back into its place.
func (a *App) requeue(j Job) {
	if a.isTracked() {
		j = j.requeued()
	}
	a.jobs.store(j.waiting())
}

func (a *App) pause(j Job, reason string, now raft.Time) {
	j.Due = now + j.pause()
	a.jobs.store(a.blamed(j, Paused, reason))
}

// blamed is Job.failed, but counts the failure only if it tells something about the job.
func (a *App) blamed(j Job, next State, reason string) Job {
	if !a.crews.of[j.Queue].excuses(j) {
		return j.failed(next, a.ifRoom(reason))
	}
	j.State = next
	j.Reason = a.ifRoom(reason)
	return j
}

// ifRoom leaves out a reason that would take the last room of the keys.
func (a *App) ifRoom(reason string) string {
	if a.jobs.keys.Room() < ReservedBytes/2 {
		return ""
	}
	return reason
}

// reclaim takes the jobs back from a lock that has ended.
func (a *App) reclaim(token raft.Index, now raft.Time) {
	a.idle.leave(token)
	for _, name := range a.jobs.names() {
		switch batch := a.jobs.heldBy(worker{name, token}); {
		case len(batch) == 1:
			a.jobs.store(a.orphaned(batch[0], now))
		case len(batch) > 1:
			a.breakUp(batch)
		}
	}
	for _, w := range a.crews.under(token) {
		a.crews.remove(w)
	}
}

// orphaned returns a job whose worker is gone. The job may be what kills its workers, but only if it has begun.
// One that kills them before they are heard is never set aside. It pauses, so that the others get their turn.
func (a *App) orphaned(j Job, now raft.Time) Job {
	switch {
	case !a.isTracked():
		return j.failed(Waiting, a.ifRoom(workerGone))
	case a.crews.record(j.worker()).Begun == j.Receipt:
		return a.blamed(j.requeued(), Waiting, workerGone)
	case j.Returns < freeReturns:
		j.Returns++
		return j.requeued()
	}
	j.State = Paused
	j.Due = now + firstPause<<maxDoublings
	j.Reason = a.ifRoom(oftenUnheard)
	return j
}
