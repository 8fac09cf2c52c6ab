package queue

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

// table has the jobs in their keys, and an index of each queue that follows from these keys alone.
type table struct {
	keys   kv.Private
	queues map[string]index    // those with jobs
	clocks map[stamp.Clock]int // how many jobs have a deadline on each
	// tracked is the time of trackedKey, or 0 below lock.LevelWorkers.
	tracked raft.Time
}

func readTable(keys kv.Private) table {
	t := table{keys: keys, queues: map[string]index{}, clocks: map[stamp.Clock]int{}}
	tracked, _ := binary.Uvarint(keys.Get(trackedKey))
	t.tracked = raft.Time(tracked)
	for key, stored := range keys.From(jobKeys) {
		if j, ok := decodeJob(key, stored); ok {
			t.addToIndex(j, keys.Cost(key, stored))
		}
	}
	return t
}

func (t *table) addToIndex(j Job, cost int) {
	x := t.queues[j.Queue]
	x.change(j, places.with)
	t.countClock(j, 1)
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
	x.change(j, places.without)
	t.countClock(j, -1)
	x.bytes -= t.keys.Cost(key, stored)
	t.queues[j.Queue] = x
	if x.bytes == 0 {
		delete(t.queues, j.Queue)
	}
}

func (t *table) countClock(j Job, change int) {
	if j.Within == 0 || j.State == Failed {
		return
	}
	clock := j.Deadline.Clock
	t.clocks[clock] += change
	if t.clocks[clock] == 0 {
		delete(t.clocks, clock)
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

// storeOld is store for many old jobs of one queue. One by one, each would move all the newer ones in the index.
func (t *table) storeOld(queue string, jobs []Job) {
	apart := table{keys: t.keys, queues: map[string]index{}, clocks: t.clocks}
	for _, j := range jobs {
		t.remove(j)
		apart.store(j)
	}
	x := t.queues[queue]
	x.merge(apart.queues[queue])
	t.queues[queue] = x
}

func (t *table) remove(j Job) {
	key := jobKey(j.Queue, j.ID)
	t.removeFromIndex(key)
	t.keys.Delete(key)
}

func (t *table) job(queue string, id uint64) (Job, bool) {
	key := jobKey(queue, id)
	j, there := decodeJob(key, t.keys.Get(key))
	if !j.stored {
		j.Since = t.tracked
	}
	return j, there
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

// heldBy returns the running jobs of a worker, oldest first.
func (t *table) heldBy(w worker) []Job { return t.at(w.queue, t.queues[w.queue].heldBy(w.token)...) }

// runningUnder returns the first job of a lock.
func (t *table) runningUnder(queue string, token raft.Index) (Job, bool) {
	id, has := t.queues[queue].runningUnder(token)
	if !has {
		return Job{}, false
	}
	return t.job(queue, id)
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

func (t *table) setTracked(since raft.Time) {
	t.tracked = max(since, 1)
	t.keys.Set(trackedKey, binary.AppendUvarint(nil, uint64(t.tracked)))
}
