package queue

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// maxWorkers is the number of records beyond which a lock that joins a queue leaves another, in which it has no job.
const maxWorkers = 2 * lock.MaxSessions

// record is what the cluster knows of one worker. It is stored in this order, and ends with the worker's lock.
type record struct {
	Heard  raft.Index // as in a Sign
	Begun  raft.Index // as in a Sign
	Active raft.Time  // when it last got a job, or ended an attempt
	Done   raft.Index // the entry of its last job that is done
	Streak streak     // its failures since
}

type streak struct {
	Since     raft.Index // the entry of the first
	OldestJob uint64     // of those that are still to be done
	LastJob   uint64
	Jobs      uint8 // how often the job was another than before
}

// crew has the workers of one queue, by the token of their lock.
type crew map[raft.Index]record

// crews has the records in their keys, and a copy of them.
type crews struct {
	keys kv.Private
	of   map[string]crew
	size int
}

func readCrews(keys kv.Private) crews {
	cs := crews{keys: keys, of: map[string]crew{}}
	for key, stored := range keys.From(workerKeys) {
		queue, token, isWorker := splitKey(workerKeys, key)
		var r record
		if _, err := binary.Decode(stored, binary.BigEndian, &r); isWorker && err == nil {
			cs.remember(worker{queue, raft.Index(token)}, r)
		}
	}
	return cs
}

func (w worker) key() string { return numberedKey(workerKeys, w.queue, uint64(w.token)) }

func (j Job) worker() worker { return worker{j.Queue, j.Token} }

func (cs *crews) has(w worker) bool {
	_, there := cs.of[w.queue][w.token]
	return there
}

func (cs *crews) record(w worker) record { return cs.of[w.queue][w.token] }

func (cs *crews) remember(w worker, r record) {
	if cs.of[w.queue] == nil {
		cs.of[w.queue] = crew{}
	}
	if !cs.has(w) {
		cs.size++
	}
	cs.of[w.queue][w.token] = r
}

// update changes or creates the record of a worker whose lock is held.
func (cs *crews) update(w worker, change func(*record)) {
	r := cs.record(w)
	change(&r)
	cs.keys.Attach(w.key(), appendFixed(nil, r), w.token)
	cs.remember(w, r)
}

func (cs *crews) remove(w worker) {
	cs.keys.Delete(w.key())
	cs.size--
	delete(cs.of[w.queue], w.token)
	if len(cs.of[w.queue]) == 0 {
		delete(cs.of, w.queue)
	}
}

// under returns the workers of one lock, in the order of their queues.
func (cs *crews) under(token raft.Index) (all []worker) {
	for _, queue := range slices.Sorted(maps.Keys(cs.of)) {
		if w := (worker{queue, token}); cs.has(w) {
			all = append(all, w)
		}
	}
	return all
}
