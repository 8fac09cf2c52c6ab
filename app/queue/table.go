package queue

import (
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// table has the jobs in their keys, and an index of each queue that follows from these keys alone.
type table struct {
	keys   kv.Private
	queues map[string]index // those with jobs; at most MaxQueues
}

// index finds the next job of a queue without looking at the others.
type index struct {
	byState [Failed + 1]places
	bytes   int
}

// place orders the jobs of one state: running ones by token, paused ones by time, and all by age.
type place struct{ rank, id uint64 }

func placeOf(j Job) place {
	switch j.State {
	case Running:
		return place{uint64(j.Token), j.ID}
	case Paused:
		return place{uint64(j.Due), j.ID}
	}
	return place{0, j.ID}
}

// places is a sorted set.
type places []place

// before returns the number of places before p.
func (ps places) before(p place) int {
	i, _ := slices.BinarySearchFunc(ps, p, func(a, b place) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.id, b.id)) })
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

// due returns the paused jobs whose pause is over.
func (x index) due(now raft.Time) places {
	paused := x.byState[Paused]
	return paused[:paused.before(place{rank: uint64(now) + 1})]
}

func readTable(keys kv.Private) table {
	t := table{keys: keys, queues: map[string]index{}}
	for key, stored := range keys.From(jobKeys) {
		if j, ok := decodeJob(key, stored); ok {
			t.addToIndex(j, keys.Cost(key, stored))
		}
	}
	return t
}

func (t *table) addToIndex(j Job, cost int) {
	x := t.queues[j.Queue]
	x.byState[j.State] = x.byState[j.State].with(placeOf(j))
	x.bytes += cost
	t.queues[j.Queue] = x
}

// removeFromIndex removes the job that a key has now, if any.
func (t *table) removeFromIndex(key string) {
	stored := t.keys.Get(key)
	j, there := decodeJob(key, stored)
	if !there {
		return
	}
	x := t.queues[j.Queue]
	x.byState[j.State] = x.byState[j.State].without(placeOf(j))
	x.bytes -= t.keys.Cost(key, stored)
	t.queues[j.Queue] = x
	if x.bytes == 0 {
		delete(t.queues, j.Queue)
	}
}

// store adds or replaces a job.
func (t *table) store(j Job) {
	key := jobKey(j.Queue, j.ID)
	stored := j.encode()
	t.removeFromIndex(key)
	t.keys.Set(key, stored)
	t.addToIndex(j, t.keys.Cost(key, stored))
}

func (t *table) remove(j Job) {
	key := jobKey(j.Queue, j.ID)
	t.removeFromIndex(key)
	t.keys.Delete(key)
}

func (t *table) job(queue string, id uint64) (Job, bool) {
	key := jobKey(queue, id)
	return decodeJob(key, t.keys.Get(key))
}

// at returns the jobs at places of a queue's index.
func (t *table) at(queue string, ps ...place) []Job {
	jobs := make([]Job, len(ps))
	for i, p := range ps {
		jobs[i], _ = t.job(queue, p.id)
	}
	return jobs
}

// inState returns such jobs of all queues.
func (t *table) inState(s State) (jobs []Job) {
	for _, name := range t.names() {
		jobs = append(jobs, t.at(name, t.queues[name].byState[s]...)...)
	}
	return jobs
}

// names is sorted, because all devices must take the same steps.
func (t *table) names() []string { return slices.Sorted(maps.Keys(t.queues)) }

// runningUnder returns the job of a lock.
func (t *table) runningUnder(queue string, token raft.Index) (Job, bool) {
	running := t.queues[queue].byState[Running]
	i := running.before(place{rank: uint64(token)})
	if i == len(running) || running[i].rank != uint64(token) {
		return Job{}, false
	}
	return t.job(queue, running[i].id)
}

// from returns the jobs of a queue from an ID on, oldest first. The loop must not call the table.
func (t *table) from(queue string, id uint64) iter.Seq[Job] {
	return func(yield func(Job) bool) {
		for key, stored := range t.keys.From(jobKey(queue, id)) {
			if !strings.HasPrefix(key, queueKeys(queue)) {
				return
			}
			if j, ok := decodeJob(key, stored); ok && !yield(j) {
				return
			}
		}
	}
}

func (t *table) lastID() uint64 {
	id, _ := binary.Uvarint(t.keys.Get(lastIDKey))
	return id
}

func (t *table) setLastID(id uint64) { t.keys.Set(lastIDKey, binary.AppendUvarint(nil, id)) }
