package queue

import (
	"cmp"
	"math"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// brokenStreak is the number of different jobs that a worker fails in a row before it counts as broken.
	brokenStreak = 2
	// The rest of a broken worker doubles from firstPause up to 4 s. It is short, because the worker may be mended.
	maxRestDoublings = 2
	// reserveFor is how long a job that has failed waits for a better worker, who may be busy or hang.
	reserveFor = raft.Time(60 * 1000)
)

func (r record) isProven() bool { return r.Done != 0 && r.Streak.Jobs == 0 }
func (r record) isBroken() bool { return r.Streak.Jobs >= brokenStreak }

func (r *record) noteDone(entry raft.Index) {
	r.Done = entry
	r.Streak = streak{}
}

// add notes a failure. oldest is OldestJob as it is now, without a State if it is gone.
func (s *streak) add(j, oldest Job, entry raft.Index) {
	if s.LastJob != j.ID && s.Jobs < math.MaxUint8 {
		s.Jobs++
	}
	if isSettled := oldest.State == 0 || oldest.State == Failed; isSettled || j.turn().isBefore(oldest.turn()) {
		s.OldestJob = j.ID
	}
	s.Since = cmp.Or(s.Since, entry)
	s.LastJob = j.ID
}

// has reports whether a job is known to be in the streak. Workers take the oldest job, so two are enough to go on.
func (s streak) has(job uint64) bool { return job == s.OldestJob || job == s.LastJob }

// referee returns the worker that has last done a job, or else the oldest, or else 0. A program that exits at each
// failure is always new, so it comes last.
func (c crew) referee() (best raft.Index) {
	for token, r := range c {
		if best == 0 || cmp.Or(cmp.Compare(r.Done, c[best].Done), cmp.Compare(best, token)) > 0 {
			best = token
		}
	}
	return best
}

// hopes returns the workers that may yet do a job which has failed. While the referee fails, these are the others that
// were there when that began, and have not failed this job.
func (c crew) hopes(job uint64) (tokens []raft.Index) {
	referee := c.referee()
	failsSince := c[referee].Streak.Since
	for token, r := range c {
		isHope := token < failsSince && !r.Streak.has(job)
		if token == referee {
			isHope = failsSince == 0
		}
		if isHope || r.isProven() {
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// hasBetter reports whether a worker should leave a job that has failed to another. Without hopes, the job is for the
// referee, whose failures count then, and for any worker that is new.
func (c crew) hasBetter(token raft.Index, job uint64) bool {
	if hopes := c.hopes(job); len(hopes) > 0 {
		return !slices.Contains(hopes, token)
	}
	return token != c.referee() && c[token].Streak.Jobs > 0
}

// excuses reports whether the failure of a running job tells nothing about it.
func (c crew) excuses(j Job) bool {
	switch r, listed := c[j.Token]; {
	case !listed, r.isProven():
		return false
	case j.Failures == 0 && r.Streak.Jobs == 0: // nothing speaks against either
		return false
	}
	isOther := func(token raft.Index) bool { return token != j.Token }
	return isOther(c.referee()) || slices.ContainsFunc(c.hopes(j.ID), isOther)
}

// restsUntil returns the end of a broken worker's pause, or 0.
func (r record) restsUntil() raft.Time {
	if !r.isBroken() {
		return 0
	}
	return r.Active + firstPause<<min(r.Streak.Jobs-brokenStreak, maxRestDoublings)
}

// hasSoundIdler reports whether a worker that is not broken could take a job at once.
func (c crew) hasSoundIdler(x index) bool {
	for token, r := range c {
		if _, busy := x.runningUnder(token); !busy && !r.isBroken() {
			return true
		}
	}
	return false
}
