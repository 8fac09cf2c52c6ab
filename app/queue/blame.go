package queue

import (
	"math"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// brokenStreak is the number of different jobs that a worker fails in a row before it counts as broken.
	brokenStreak = 2
	// The rest of a broken worker doubles from firstPause up to 32 s.
	maxRestDoublings = 5
	// reserveFor is how long a job that has failed waits for a better worker, who may be busy or hang.
	reserveFor = raft.Time(60 * 1000)
)

// standing says how much a worker's failure would tell about a job. The first tells most.
type standing uint8

const (
	proven   standing = iota // its last job is done
	untested                 // it has ended no job yet
	stumbled                 // it has failed one other job
	tried                    // it had the last attempt at this job, or may be that worker after a restart
	broken                   // it has failed different jobs in a row
)

func (r record) isBroken() bool { return r.Streak >= brokenStreak }

func (r *record) noteDone() {
	r.Proven = true
	r.Streak = 0
	r.LastFailed = 0
}

func (r *record) noteFailure(job uint64) {
	if r.LastFailed != job && r.Streak < math.MaxUint8 {
		r.Streak++
	}
	r.Proven = false
	r.LastFailed = job
}

// standing judges a worker for a job that waits.
func (c crew) standing(token raft.Index, j *Job) standing {
	r := c[token]
	switch {
	case r.isBroken():
		return broken
	case r.LastFailed == j.ID:
		return tried
	case r.Proven:
		return proven
	case r.Streak > 0:
		return stumbled
	case token > j.Receipt && r.Device == j.Worker:
		return tried
	}
	return untested
}

// hasBetter reports whether another worker is more likely to do a job. Of two untested workers that is the older one,
// because a program that exits at each failure is always new.
func (c crew) hasBetter(token raft.Index, j *Job) bool {
	own := c.standing(token, j)
	for other := range c {
		switch s := c.standing(other, j); {
		case s < own:
			return true
		case s > own:
		case s == untested && other < token:
			return true
		case s == broken && c.isFarAhead(other, token):
			return true
		}
	}
	return false
}

// isFarAhead tells a worker that has met a few bad jobs from one that fails them all. Two that fail alike stay equal.
func (c crew) isFarAhead(token, of raft.Index) bool { return c[token].Streak < c[of].Streak/2 }

// excuses reports whether the failure of a running job tells nothing about it. The first failure of a job is in doubt
// only if its worker has also failed the job before.
func (c crew) excuses(j *Job) bool {
	inDoubt := j.Failures > 0 || c[j.Token].Streak > 0
	return inDoubt && c.hasBetter(j.Token, j)
}

// restsUntil returns the time until which a broken worker leaves all jobs to sound ones, or 0.
func (c crew) restsUntil(token raft.Index) raft.Time {
	r := c[token]
	if !r.isBroken() {
		return 0
	}
	for _, other := range c {
		if !other.isBroken() {
			return r.Active + firstPause<<min(r.Streak-brokenStreak, maxRestDoublings)
		}
	}
	return 0
}
