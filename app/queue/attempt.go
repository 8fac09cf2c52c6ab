package queue

import (
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// These reasons are stored with a job when its worker has not reported one.
const (
	workerGone    = "the worker ended, or lost contact with the cluster"
	oftenReturned = "its workers were interrupted again and again"
	oftenUnheard  = "its workers vanish as soon as they get it"
	tooLate       = "it did not begin in time"
	noTimeToRetry = "no time was left for another attempt after: "
	maybeLate     = "it is too late, or no device knows how much time has passed since its put"
)

// endAttempt applies a Done, Fail, Return or Expire. The caller of each method in this file holds mu.
func (a *App) endAttempt(c Command, e raft.Entry) Result {
	now := e.Time
	j, there := a.jobs.job(c.Queue, c.ID)
	attemptRuns := j.State == Running && j.Receipt == c.Receipt
	if c.finishesBatch() && !attemptRuns {
		return a.finishBatchLate(c)
	}
	if !there {
		// The report is a repetition, or the job was dropped or done by another worker.
		return Result{}
	}
	// The job has been handed out again since. A late report must not end the newer attempt.
	if j.Receipt != c.Receipt {
		return Result{Outcome: JobLost}
	}
	if j.State != Running {
		a.endAttemptLate(c, j)
		return Result{}
	}
	w := j.worker()
	a.idle.join(w)
	a.updateWorker(w, func(r *workerRecord) { r.LastActive = now })
	switch batch := a.jobs.heldBy(w); {
	case c.Kind == Done:
		for _, done := range batch {
			a.jobs.remove(done)
		}
		a.updateWorker(w, func(r *workerRecord) { r.noteDone(e.Index) })
	case len(batch) > 1:
		a.requeueBatch(batch, c.Kind == Fail)
	case c.Kind == Fail:
		a.pause(j, c.Reason, now)
		a.updateWorker(w, func(r *workerRecord) {
			oldest, _ := a.jobs.job(j.Queue, r.Streak.OldestJob)
			r.Streak.add(j, oldest, e.Index)
		})
	case c.Kind == Expire:
		a.expire(j, maybeLate)
	case c.Unstarted:
		// A job that has not run cannot have caused the interruption, so it uses up none of its free returns.
		a.requeue(j)
	case j.Returns < freeReturns:
		j.Returns++
		a.requeue(j)
	default:
		a.pause(j, oftenReturned, now)
	}
	return Result{}
}

// endAttemptLate applies a report on the job's last attempt after that attempt has ended. The report is a repetition,
// or comes after the end of its worker's lock.
func (a *App) endAttemptLate(c Command, j Job) {
	switch {
	case c.Kind == Done:
		// No other worker has taken the job since, so the finished work counts and the job does not run twice.
		a.jobs.remove(j)
	case c.Unstarted && j.State == Failed:
		// The end of the lock has used up the job's last attempt, but the worker now says that the job never ran. The
		// job gets that attempt back. If its deadline has passed, the next advance sets it aside again.
		j.Failures = min(j.Failures, j.MaxFailures-1)
		a.requeue(j)
	}
}

// expire sets a job aside because of its deadline. A job that has failed before keeps the reason of that failure, since
// the failure has made it late.
func (a *App) expire(j Job, reason string) {
	if j.Failures > 0 {
		reason = noTimeToRetry + j.Reason
	}
	j.State = Failed
	j.Reason = a.reasonIfRoom(strings.ToValidUTF8(reason[:min(len(reason), MaxReasonBytes)], ""))
	a.jobs.store(j)
}

// requeue lets a job wait again in its old turn, without a pause.
func (a *App) requeue(j Job) {
	if a.hasWorkerRules() {
		j = j.waitingAfresh()
	}
	a.jobs.store(j.waitingWithDue())
}

// pause ends a failed attempt. The job waits before its next attempt, or is set aside if none is left.
func (a *App) pause(j Job, reason string, now raft.Time) {
	j.Due = now + j.pauseLength()
	a.jobs.store(a.afterFailure(j, Paused, reason))
}

// afterFailure returns a job after a failed attempt. The failure uses up an attempt only if it is not blamed on the
// worker.
func (a *App) afterFailure(j Job, next State, reason string) Job {
	if j.isCommand() {
		return a.failCommand(j, next, reason)
	}
	if !a.workers.byQueue[j.Queue].blamesWorker(j) {
		return j.failed(next, a.reasonIfRoom(reason))
	}
	j.State = next
	j.Reason = a.reasonIfRoom(reason)
	return j
}

// reasonIfRoom returns the reason, or "" if the state is nearly full. Reasons make jobs grow, and must not take the
// last room from keys and objects.
func (a *App) reasonIfRoom(reason string) string {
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
			a.jobs.store(a.afterWorkerLoss(batch[0], now))
		case len(batch) > 1:
			a.requeueBatch(batch, false)
		}
	}
	for _, w := range a.workers.ofLock(token) {
		a.workers.remove(w)
	}
}

// afterWorkerLoss returns a running job after the end of its worker's lock. The job may be what kills its workers, so
// the loss counts as a failure if the job is known to have begun.
//
// A job that is not known to have begun is never set aside, because it may never have run. After freeReturns such
// losses it gets the longest pause, so that the other jobs get their turn.
func (a *App) afterWorkerLoss(j Job, now raft.Time) Job {
	switch {
	case !a.hasWorkerRules():
		return j.failed(Waiting, a.reasonIfRoom(workerGone))
	case a.workers.record(j.worker()).Begun == j.Receipt:
		return a.afterFailure(j.waitingAfresh(), Waiting, workerGone)
	case j.Returns < freeReturns:
		j.Returns++
		return j.waitingAfresh()
	}
	j.State = Paused
	j.Due = now + firstPause<<maxDoublings
	j.Reason = a.reasonIfRoom(oftenUnheard)
	return j
}
