package queue

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// maxWorkers is the number of records beyond which a lock that joins a queue must leave another. See evictRecordFor.
const maxWorkers = 2 * lock.MaxSessions

// workerRecord is what the cluster knows of one worker. The worker's first Take creates the record, and the end of its
// lock removes it. The fields are stored in this order.
type workerRecord struct {
	// Heard is the greatest Sign.Heard that a Take or an Alive has brought.
	Heard raft.Index
	// Begun is the greatest Sign.Begun that an Alive has brought. It equals the receipt of the worker's running job
	// once that job is known to have begun.
	Begun raft.Index
	// LastActive is the cluster time at which the worker last got a job or ended an attempt.
	LastActive raft.Time
	// LastDone is the index of the entry in which the worker last finished a job, or 0.
	LastDone raft.Index
	// Streak describes the failures since LastDone. A Fail of a single job adds to it, and a Done clears it.
	Streak failureStreak
}

// failureStreak describes the failures of a worker since it last finished a job. All fields are 0 if there were none.
type failureStreak struct {
	// FirstEntry is the index of the entry with the first failure.
	FirstEntry raft.Index
	// OldestJob is the oldest job that this worker has failed, and that was neither gone nor set aside at the worker's
	// last failure.
	OldestJob uint64
	// LastJob is the job of the last failure.
	LastJob uint64
	// JobCount counts the failures, but not those at the same job as the failure before. One bad job therefore does not
	// make its worker count as broken.
	JobCount uint8
}

// workerSet has the workers of one queue, by the token of their lock.
type workerSet map[raft.Index]workerRecord

// workerTable stores the records of all workers in private keys, and caches them by queue. Each change goes to both, so
// the cache always equals what readWorkerTable would read.
type workerTable struct {
	keys    kv.Private
	byQueue map[string]workerSet
	size    int
}

func readWorkerTable(keys kv.Private) workerTable {
	t := workerTable{keys: keys, byQueue: map[string]workerSet{}}
	for key, stored := range keys.From(workerKeys) {
		queue, token, isWorker := splitKey(workerKeys, key)
		var r workerRecord
		if _, err := binary.Decode(stored, binary.BigEndian, &r); isWorker && err == nil {
			t.cache(worker{queue, raft.Index(token)}, r)
		}
	}
	return t
}

func (w worker) key() string { return numberedKey(workerKeys, w.queue, uint64(w.token)) }

func (j Job) worker() worker { return worker{j.Queue, j.Token} }

func (t *workerTable) has(w worker) bool {
	_, there := t.byQueue[w.queue][w.token]
	return there
}

func (t *workerTable) record(w worker) workerRecord { return t.byQueue[w.queue][w.token] }

func (t *workerTable) cache(w worker, r workerRecord) {
	if t.byQueue[w.queue] == nil {
		t.byQueue[w.queue] = workerSet{}
	}
	if !t.has(w) {
		t.size++
	}
	t.byQueue[w.queue][w.token] = r
}

// update changes or creates the record of a worker whose lock is held.
func (t *workerTable) update(w worker, change func(*workerRecord)) {
	r := t.record(w)
	change(&r)
	t.keys.Attach(w.key(), appendFixed(nil, r), w.token)
	t.cache(w, r)
}

func (t *workerTable) remove(w worker) {
	t.keys.Delete(w.key())
	t.size--
	delete(t.byQueue[w.queue], w.token)
	if len(t.byQueue[w.queue]) == 0 {
		delete(t.byQueue, w.queue)
	}
}

// ofLock returns the workers of one lock. They are sorted by queue, because all devices must take the same steps.
func (t *workerTable) ofLock(token raft.Index) (all []worker) {
	for _, queue := range slices.Sorted(maps.Keys(t.byQueue)) {
		if w := (worker{queue, token}); t.has(w) {
			all = append(all, w)
		}
	}
	return all
}
