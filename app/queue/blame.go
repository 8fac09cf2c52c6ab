package queue

import (
	"cmp"
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// brokenStreak is the number of different jobs that a worker must fail in a row to count as broken.
	brokenStreak = 2
	// maxBackoffDoublings limits the backoff of a broken worker to 4 s. The limit is low, because the worker may be
	// repaired at any time, or may only have met bad jobs.
	maxBackoffDoublings = 2
	// retryReservation is how long a failed job is reserved for a better worker. The reservation must end, because that
	// worker may be busy for long, or hang.
	retryReservation = raft.Time(60 * 1000)
)

// lastAttemptSucceeded reports whether the worker has done a job, and has failed none since.
func (r workerRecord) lastAttemptSucceeded() bool { return r.LastDone != 0 && r.Streak.JobCount == 0 }
func (r workerRecord) isBroken() bool             { return r.Streak.JobCount >= brokenStreak }

func (r *workerRecord) noteDone(entry raft.Index) {
	r.LastDone = entry
	r.Streak = failureStreak{}
}

// add notes that the worker has failed the job j at an entry. oldest is the present state of OldestJob, and is the zero
// Job if that job is gone.
func (s *failureStreak) add(j, oldest Job, entry raft.Index) {
	if s.LastJob != j.ID && s.JobCount < math.MaxUint8 {
		s.JobCount++
	}
	if isSettled := oldest.State == 0 || oldest.State == Failed; isSettled || j.turn().isBefore(oldest.turn()) {
		s.OldestJob = j.ID
	}
	s.FirstEntry = cmp.Or(s.FirstEntry, entry)
	s.LastJob = j.ID
}

// has reports whether the worker is known to have failed a job in this streak. A record has a fixed size, and so cannot
// list all failed jobs. It lists the oldest one, which all workers are offered first. That job is therefore done or set
// aside in the end, and the next one then becomes the oldest.
func (s failureStreak) has(job uint64) bool { return job == s.OldestJob || job == s.LastJob }

// referenceWorker returns the token of the worker whose failures say most about a job. That is the worker that has most
// recently done a job, or the oldest worker if none has done one. The result is 0 if there are no workers.
//
// A program that exits at each failure returns as a new worker each time, so the oldest worker is preferred.
func (ws workerSet) referenceWorker() (best raft.Index) {
	for token, r := range ws {
		if best == 0 || cmp.Or(cmp.Compare(r.LastDone, ws[best].LastDone), cmp.Compare(best, token)) > 0 {
			best = token
		}
	}
	return best
}

// retryCandidates returns the workers that might still succeed with a failed job:
//   - every worker whose last attempt succeeded;
//   - the reference worker, unless it is failing too;
//   - if it is failing, the other workers that took their lock before its first failure and have not failed this job.
//
// Later workers are left out. A program that crashes on the job returns as a new worker each time, so the job would
// never use up its attempts.
func (ws workerSet) retryCandidates(job uint64) (tokens []raft.Index) {
	reference := ws.referenceWorker()
	failsSince := ws[reference].Streak.FirstEntry
	for token, r := range ws {
		// A token is the index of the entry that granted the lock, so it can be compared with the index of a failure.
		isCandidate := token < failsSince && !r.Streak.has(job)
		if token == reference {
			isCandidate = failsSince == 0
		}
		if isCandidate || r.lastAttemptSucceeded() {
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// hasBetterWorker reports whether a worker should leave a failed job to another worker. If the job has no retry
// candidates, it is open to the reference worker, whose failures then count, and to any worker that is not failing.
func (ws workerSet) hasBetterWorker(token raft.Index, job uint64) bool {
	if candidates := ws.retryCandidates(job); len(candidates) > 0 {
		return !slices.Contains(candidates, token)
	}
	return token != ws.referenceWorker() && ws[token].Streak.JobCount > 0
}

// blamesWorker reports whether the failure of a running job is blamed on its worker, and so uses up none of the job's
// attempts. Without this rule, one worker that has lost its printer would set all jobs aside while the other workers
// are busy.
func (ws workerSet) blamesWorker(j Job) bool {
	switch r, listed := ws[j.Token]; {
	case !listed, r.lastAttemptSucceeded():
		return false
	// This is the first failure of both the job and the worker, so nothing shows that the worker is at fault.
	case j.Failures == 0 && r.Streak.JobCount == 0:
		return false
	}
	// The worker is in doubt. Its failure counts only if it is the reference worker, and no other worker might still
	// succeed. A lone worker meets both conditions, so a bad job is set aside in the end.
	isOther := func(token raft.Index) bool { return token != j.Token }
	return isOther(ws.referenceWorker()) || slices.ContainsFunc(ws.retryCandidates(j.ID), isOther)
}

// backoffUntil returns the cluster time until which a broken worker gets no retry, or 0 for a worker that is not
// broken.
func (r workerRecord) backoffUntil() raft.Time {
	if !r.isBroken() {
		return 0
	}
	return r.LastActive + firstPause<<min(r.Streak.JobCount-brokenStreak, maxBackoffDoublings)
}

// hasUsableIdleWorker reports whether a worker that is not broken could take a job at once.
func (ws workerSet) hasUsableIdleWorker(x queueIndex) bool {
	for token, r := range ws {
		if _, busy := x.runningUnder(token); !busy && !r.isBroken() {
			return true
		}
	}
	return false
}
