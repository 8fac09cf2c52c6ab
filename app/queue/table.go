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

// jobTable stores the jobs in private keys, and keeps an index of each queue. The indexes follow from the keys alone,
// so a device that restores a snapshot gets the same indexes as a device that applied the log.
type jobTable struct {
	keys kv.Private
	// queues has an index for each queue that has jobs.
	queues map[string]queueIndex
	// clocks counts for each clock the jobs that have a deadline on it and are not set aside.
	clocks map[stamp.Clock]int
	// workerRulesSince is the time stored under workerRulesKey, or 0 below lock.LevelWorkers.
	workerRulesSince raft.Time
	// subscriptions has the names that are stored under subscriptionsKey, in order.
	subscriptions []string
}

func readJobTable(keys kv.Private) jobTable {
	t := jobTable{keys: keys, queues: map[string]queueIndex{}, clocks: map[stamp.Clock]int{}}
	t.subscriptions = readSubscriptions(keys)
	since, _ := binary.Uvarint(keys.Get(workerRulesKey))
	t.workerRulesSince = raft.Time(since)
	for key, stored := range keys.From(jobKeys) {
		if j, ok := decodeJob(key, stored); ok {
			t.addToIndex(j, keys.Cost(key, stored))
		}
	}
	return t
}

func (t *jobTable) addToIndex(j Job, cost int) {
	x := t.queues[j.Queue]
	x.change(j, places.with)
	t.countClock(j, 1)
	x.bytes += cost
	if j.isCommand() {
		x.commands++
	}
	t.queues[j.Queue] = x
}

// removeFromIndex takes the job as it was stored, because that says which lists have it. stored may be nil.
func (t *jobTable) removeFromIndex(key string, stored []byte) {
	j, there := decodeJob(key, stored)
	if !there {
		return
	}
	x := t.queues[j.Queue]
	x.change(j, places.without)
	t.countClock(j, -1)
	x.bytes -= t.keys.Cost(key, stored)
	if j.isCommand() {
		x.commands--
	}
	t.queues[j.Queue] = x
	if x.bytes == 0 {
		delete(t.queues, j.Queue)
	}
}

func (t *jobTable) countClock(j Job, change int) {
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
func (t *jobTable) store(j Job) {
	key := jobKey(j.Queue, j.ID)
	stored := j.encode()
	t.removeFromIndex(key, t.keys.Set(key, stored))
	t.addToIndex(j, t.keys.Cost(key, stored))
}

// storeOld replaces many old jobs of one queue. Storing them one by one would shift all newer jobs in the index each
// time.
func (t *jobTable) storeOld(queue string, jobs []Job) {
	apart := jobTable{keys: t.keys, queues: map[string]queueIndex{}, clocks: t.clocks}
	for _, j := range jobs {
		t.remove(j)
		apart.store(j)
	}
	x := t.queues[queue]
	x.merge(apart.queues[queue])
	t.queues[queue] = x
}

func (t *jobTable) remove(j Job) {
	key := jobKey(j.Queue, j.ID)
	t.removeFromIndex(key, t.keys.Delete(key))
}

func (t *jobTable) job(queue string, id uint64) (Job, bool) {
	key := jobKey(queue, id)
	j, there := decodeJob(key, t.keys.Get(key))
	if !j.hasTerms {
		j.Since = t.workerRulesSince
	}
	return j, there
}

// at returns the jobs at places of a queue's index.
func (t *jobTable) at(queue string, ps ...place) []Job {
	jobs := make([]Job, len(ps))
	for i, p := range ps {
		jobs[i], _ = t.job(queue, p.id)
	}
	return jobs
}

// inState returns the jobs of all queues that are in a state.
func (t *jobTable) inState(s State) (jobs []Job) {
	for _, name := range t.names() {
		jobs = append(jobs, t.at(name, t.queues[name].byState[s]...)...)
	}
	return jobs
}

// names returns the names of the queues with jobs. They are sorted, because all devices must take the same steps.
func (t *jobTable) names() []string { return slices.Sorted(maps.Keys(t.queues)) }

// heldBy returns the running jobs of a worker, oldest first.
func (t *jobTable) heldBy(w worker) []Job { return t.at(w.queue, t.queues[w.queue].heldBy(w.token)...) }

// runningUnder returns the first job of a lock.
func (t *jobTable) runningUnder(queue string, token raft.Index) (Job, bool) {
	id, has := t.queues[queue].runningUnder(token)
	if !has {
		return Job{}, false
	}
	return t.job(queue, id)
}

// from iterates over the jobs of a queue from an ID on, in the order of their IDs. The body of the loop must not call
// the table.
func (t *jobTable) from(queue string, id uint64) iter.Seq[Job] {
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

func (t *jobTable) lastID() uint64 {
	id, _ := binary.Uvarint(t.keys.Get(lastIDKey))
	return id
}

// reserveIDs returns the first of n consecutive new IDs. That is the index of the entry, unless a batch or a restore has
// already used IDs beyond that index.
func (t *jobTable) reserveIDs(n int, entry raft.Index) uint64 {
	first := max(t.lastID()+1, uint64(entry))
	t.setLastID(first + uint64(n) - 1)
	return first
}

func (t *jobTable) setLastID(id uint64) { t.keys.Set(lastIDKey, binary.AppendUvarint(nil, id)) }

func (t *jobTable) setWorkerRulesSince(since raft.Time) {
	// The time is at least 1, because 0 means that the rules are not in force.
	t.workerRulesSince = max(since, 1)
	t.keys.Set(workerRulesKey, binary.AppendUvarint(nil, uint64(t.workerRulesSince)))
}
