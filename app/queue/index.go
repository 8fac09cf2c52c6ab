package queue

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// index finds the next job of a queue without looking at the others.
type index struct {
	byState  [Scheduled + 1]places
	ready    places // the waiting jobs, by their turn
	fresh    places // those of them that come from no pause
	retries  places // the others, by the end of their pause
	ordered  places // the jobs for which later ones wait, by their turn
	expiring places // the jobs with a deadline that wait for an attempt, by its cluster time
	bytes    int
}

// change applies places.with or places.without to each list that has the job.
func (x *index) change(j Job, edit func(places, place) places) {
	x.byState[j.State] = edit(x.byState[j.State], placeOf(j))
	if j.State == Failed {
		return
	}
	if j.State == Waiting {
		x.ready = edit(x.ready, j.turn())
		if j.Due == 0 {
			x.fresh = edit(x.fresh, j.turn())
		} else {
			x.retries = edit(x.retries, place{uint64(j.Due), j.ID})
		}
	}
	if j.State != Scheduled && j.Ordered {
		x.ordered = edit(x.ordered, j.turn())
	}
	if j.Within != 0 && j.State != Running {
		x.expiring = edit(x.expiring, place{uint64(j.Since + j.Within), j.ID})
	}
}

// place orders the jobs of one state: running ones by token, paused and scheduled ones by time, and all by age.
type place struct{ rank, id uint64 }

func placeOf(j Job) place {
	switch j.State {
	case Running:
		return place{uint64(j.Token), j.ID}
	case Paused, Scheduled:
		return place{uint64(j.Due), j.ID}
	}
	return place{0, j.ID}
}

// turn orders jobs by age. A job for later counts as put at its time.
func (j Job) turn() place {
	if !j.stored {
		return place{id: j.ID}
	}
	return place{uint64(j.Since), j.ID}
}

func (p place) compare(q place) int {
	return cmp.Or(cmp.Compare(p.rank, q.rank), cmp.Compare(p.id, q.id))
}

func (p place) isBefore(q place) bool { return p.compare(q) < 0 }

// places is a sorted set.
type places []place

// before returns the number of places before p.
func (ps places) before(p place) int {
	i, _ := slices.BinarySearchFunc(ps, p, place.compare)
	return i
}

func (ps places) with(p place) places { return slices.Insert(ps, ps.before(p), p) }

func (ps places) without(p place) places {
	i := ps.before(p)
	if i == 0 {
		return ps[1:] // the usual case moves no memory
	}
	return slices.Delete(ps, i, i+1)
}

// due returns up to maxBatch places whose rank is a time that has come.
func (ps places) due(now raft.Time) places {
	return ps[:min(ps.before(place{rank: uint64(now) + 1}), maxBatch)]
}

// firstTime returns the earliest of ranks that are times, or 0.
func (ps places) firstTime() raft.Time {
	if len(ps) == 0 {
		return 0
	}
	return raft.Time(ps[0].rank)
}

// due counts the jobs whose state is to change, because their time has come.
func (x index) due(now raft.Time) int {
	return len(x.byState[Paused].due(now)) + len(x.byState[Scheduled].due(now)) + len(x.expiring.due(now))
}

// runningUnder returns the ID of the job of a lock.
func (x index) runningUnder(token raft.Index) (id uint64, has bool) {
	running := x.byState[Running]
	i := running.before(place{rank: uint64(token)})
	if i == len(running) || running[i].rank != uint64(token) {
		return 0, false
	}
	return running[i].id, true
}

// earliest returns the least of the times that are not 0, or else 0.
func earliest(times ...raft.Time) (first raft.Time) {
	for _, t := range times {
		if t != 0 {
			first = min(cmp.Or(first, t), t)
		}
	}
	return first
}
