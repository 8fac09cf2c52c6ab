package queue

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// queueIndex finds the next job of a queue without reading the other jobs. It is derived from the stored jobs, and is
// never stored itself.
type queueIndex struct {
	// byState lists each job exactly once. See placeOf for the order.
	byState [Scheduled + 1]places
	// byTurn lists the waiting jobs of puts by their turn. Each of them is also in either fresh or retries.
	byTurn places
	// fresh lists the waiting jobs that do not come from a pause, by their turn.
	fresh places
	// retries lists the waiting jobs that come from a pause, by the end of that pause.
	retries places
	// ordered lists by their turn the jobs with Terms.Ordered that are waiting, running or paused.
	ordered places
	// expiring lists the jobs with a deadline that are neither running nor set aside, by the cluster time of the
	// deadline.
	expiring places
	// bytes is the room that the jobs take in the state.
	bytes int
	// commands counts the jobs that are commands. These are either all jobs of the queue, or none.
	commands int
}

// change adds a job to each list in which it belongs, or removes it. edit is places.with or places.without.
func (x *queueIndex) change(j Job, edit func(places, place) places) {
	x.byState[j.State] = edit(x.byState[j.State], placeOf(j))
	// Commands begin in the order of their IDs, and have no times, so byState is all that they need.
	if j.State == Failed || j.isCommand() {
		return
	}
	if j.State == Waiting {
		x.byTurn = edit(x.byTurn, j.turn())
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

func (x *queueIndex) lists() []*places {
	all := []*places{&x.byTurn, &x.fresh, &x.retries, &x.ordered, &x.expiring}
	for s := range x.byState {
		all = append(all, &x.byState[s])
	}
	return all
}

// merge adds the jobs of another index. It is quickest if the other index has the older jobs.
func (x *queueIndex) merge(other queueIndex) {
	own := x.lists()
	for i, more := range other.lists() {
		if len(*more) > 0 {
			*own[i] = slices.Concat(*more, *own[i])
			slices.SortFunc(*own[i], place.compare)
		}
	}
	x.bytes += other.bytes
	x.commands += other.commands
}

// place is the position of a job in a sorted list. The meaning of rank depends on the list, and equal ranks are sorted
// by the job's ID.
type place struct{ rank, id uint64 }

// placeOf returns the place of a job in the list of its state. Running jobs are sorted by the token of their worker,
// paused and scheduled jobs by the time at which they are due, and the other jobs by ID alone.
func placeOf(j Job) place {
	switch j.State {
	case Running:
		return place{uint64(j.Token), j.ID}
	case Paused, Scheduled:
		return place{uint64(j.Due), j.ID}
	}
	return place{0, j.ID}
}

// turn returns the place of a job in the order in which jobs begin. A scheduled job counts as put at its scheduled
// time. Jobs from before lock.LevelWorkers have no time, and come first.
func (j Job) turn() place {
	if !j.hasTerms {
		return place{id: j.ID}
	}
	return place{uint64(j.Since), j.ID}
}

func (p place) compare(q place) int {
	if p.rank != q.rank {
		return cmp.Compare(p.rank, q.rank)
	}
	return cmp.Compare(p.id, q.id)
}

func (p place) isBefore(q place) bool { return p.compare(q) < 0 }

// places is a sorted set.
type places []place

// before returns the number of places before p.
func (ps places) before(p place) int {
	// Most jobs join a list at its end, and leave at its front.
	if len(ps) == 0 || !ps[0].isBefore(p) {
		return 0
	}
	if ps[len(ps)-1].isBefore(p) {
		return len(ps)
	}
	i, _ := slices.BinarySearchFunc(ps, p, place.compare)
	return i
}

func (ps places) with(p place) places { return slices.Insert(ps, ps.before(p), p) }

func (ps places) without(p place) places {
	i := ps.before(p)
	// Jobs usually leave near the front, and shifting the front then moves less memory than shifting the rest.
	if i <= len(ps)/2 {
		copy(ps[1:], ps[:i])
		return ps[1:]
	}
	return slices.Delete(ps, i, i+1)
}

// dueBy returns up to maxJobsPerEntry places whose time has come. The ranks must be cluster times.
func (ps places) dueBy(now raft.Time) places {
	return ps[:min(ps.before(place{rank: uint64(now) + 1}), maxJobsPerEntry)]
}

// firstTime returns the earliest time in a list whose ranks are cluster times, or 0 if the list is empty.
func (ps places) firstTime() raft.Time {
	if len(ps) == 0 {
		return 0
	}
	return raft.Time(ps[0].rank)
}

// countDue counts the jobs that the next advance would change.
func (x queueIndex) countDue(now raft.Time) int {
	return len(x.byState[Paused].dueBy(now)) + len(x.byState[Scheduled].dueBy(now)) + len(x.expiring.dueBy(now))
}

// heldBy returns the running jobs of a lock.
func (x queueIndex) heldBy(token raft.Index) places {
	running := x.byState[Running]
	return running[running.before(place{rank: uint64(token)}):running.before(place{rank: uint64(token) + 1})]
}

// runningUnder returns the ID of the first job of a lock.
func (x queueIndex) runningUnder(token raft.Index) (id uint64, has bool) {
	held := x.heldBy(token)
	if len(held) == 0 {
		return 0, false
	}
	return held[0].id, true
}

// firstRunning returns the first job of each lock, which stands for its whole batch.
func (x queueIndex) firstRunning() (firsts places) {
	for rest := x.byState[Running]; len(rest) > 0; rest = rest[rest.before(place{rank: rest[0].rank + 1}):] {
		firsts = append(firsts, rest[0])
	}
	return firsts
}

// earliest returns the earliest of the times that are not 0, or 0 if all are.
func earliest(times ...raft.Time) (first raft.Time) {
	for _, t := range times {
		if t != 0 {
			first = min(cmp.Or(first, t), t)
		}
	}
	return first
}
