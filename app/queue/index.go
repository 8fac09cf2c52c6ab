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

func (x *index) lists() []*places {
	all := []*places{&x.ready, &x.fresh, &x.retries, &x.ordered, &x.expiring}
	for s := range x.byState {
		all = append(all, &x.byState[s])
	}
	return all
}

// merge adds the jobs of another index. It is quickest if those come first.
func (x *index) merge(other index) {
	own := x.lists()
	for i, more := range other.lists() {
		if len(*more) > 0 {
			*own[i] = slices.Concat(*more, *own[i])
			slices.SortFunc(*own[i], place.compare)
		}
	}
	x.bytes += other.bytes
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
	if i <= len(ps)/2 { // jobs usually leave near the front, which then moves little memory
		copy(ps[1:], ps[:i])
		return ps[1:]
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

// heldBy returns the running jobs of a lock.
func (x index) heldBy(token raft.Index) places {
	running := x.byState[Running]
	return running[running.before(place{rank: uint64(token)}):running.before(place{rank: uint64(token) + 1})]
}

// runningUnder returns the ID of the first job of a lock.
func (x index) runningUnder(token raft.Index) (id uint64, has bool) {
	held := x.heldBy(token)
	if len(held) == 0 {
		return 0, false
	}
	return held[0].id, true
}

// firstRunning returns the first job of each lock, which stands for its whole batch.
func (x index) firstRunning() (firsts places) {
	for rest := x.byState[Running]; len(rest) > 0; rest = rest[rest.before(place{rank: rest[0].rank + 1}):] {
		firsts = append(firsts, rest[0])
	}
	return firsts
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
