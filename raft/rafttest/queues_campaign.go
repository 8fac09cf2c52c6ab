package rafttest

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// queuesSeed gives runs with a queue their own random stream.
	queuesSeed = 0x90e0e
	queueName  = "water"
	// drainTicks bounds the time in which a cluster without faults does all jobs.
	drainTicks = 5000
)

// queueWorld is a cluster with a queue, its producers and its workers. Sessions end by the rules of locks.
type queueWorld struct {
	*lockWorld
	workers  []*queueWorker
	jobs     []*jobRecord // the value of a job is its place here
	sessions int
	counts   QueueStats
}

// QueueStats has the statistics of a run with a queue.
type QueueStats struct {
	Acked, Repeated int // acknowledged puts; those of them that were repetitions
	Again           int // attempts after the first
	Overtaken       int // reports on a job that had been handed out again
	Retried         int // jobs that were set aside
	Present         int // ephemeral keys
}

func (s *QueueStats) add(o QueueStats) {
	s.Acked += o.Acked
	s.Repeated += o.Repeated
	s.Again += o.Again
	s.Overtaken += o.Overtaken
	s.Retried += o.Retried
	s.Present += o.Present
}

// RunQueues runs one seed of a cluster with a queue (package app/queue). In the first phase there are random faults,
// jobs fail, and workers stall and die. In the second phase there are no faults, and each acknowledged job must get done.
func RunQueues(seed uint64, trace int) (QueueStats, *Violation) {
	p := lockProfile(NewRand(seed ^ queuesSeed))
	p.tight = false // commands are too large for the low limits
	p.every *= 10
	p.queues = true
	w := &queueWorld{lockWorld: newLockWorld(seed, trace, p)}
	for _, n := range w.Nodes {
		n.SetClock(900 + w.rng.Intn(201))
		for range 1 + w.rng.Intn(2) {
			w.addWorker(n)
		}
	}
	w.setNet()
	w.planFault()
	w.planMembership()
	if p.snapshots {
		w.planSnapshot()
	}
	w.planPut()
	w.planRetry()
	w.RunFor(2 * faultyTicks)
	w.recover()
	w.RunFor(lateTicks)
	if !w.RunUntil(drainTicks, func() bool { return w.undone() == nil }) {
		w.violate("no acknowledged job is lost", "no worker has done %+v", w.undone())
	}
	return w.counts, w.Failed()
}

// stackQueues layers the App as the agent does, in a cluster that has always had the level of queues.
func (w *lockWorld) stackQueues(keys *kv.Store) (*lock.App, *queue.App) {
	locks, queues := queue.WithLocks(keys, keys)
	raise, err := lock.Raise(lock.LevelQueues)
	if err != nil {
		w.violate("commands can be encoded", "%v", err)
	}
	locks.Apply(raft.Entry{Kind: raft.EntryCommand, Data: raise})
	return locks, queues
}

func (w *queueWorld) planPut() {
	w.After(1+w.rng.Intn(20), func() {
		if w.ending {
			return
		}
		w.jobs = append(w.jobs, &jobRecord{})
		w.put(len(w.jobs) - 1)
		w.planPut()
	})
}

// put repeats the call on any device, until it is acknowledged.
func (w *queueWorld) put(number int) {
	value := fmt.Sprint(number)
	c := queue.Command{Kind: queue.Put, Value: []byte(value), Attempts: uint64(1 + number%3)}
	w.change(w.Nodes[w.rng.Intn(len(w.Nodes))], "put "+value, c, func(r *queue.Result) {
		if r == nil {
			w.put(number)
			return
		}
		w.counts.Acked++
		w.jobs[number].acked = true
		w.sawID(w.jobs[number], r.ID)
	})
}

// planRetry lets a person retry the jobs that were set aside.
func (w *queueWorld) planRetry() {
	w.After(20+w.rng.Intn(80), func() {
		w.change(w.Nodes[w.rng.Intn(len(w.Nodes))], "", queue.Command{Kind: queue.Retry, State: queue.Failed}, func(r *queue.Result) {
			if r != nil {
				w.counts.Retried += int(r.Count)
			}
		})
		w.planRetry()
	})
}

// change proposes a command for the queue. then gets nil if it is not known to be committed.
func (w *queueWorld) change(n *Node, key string, c queue.Command, then func(*queue.Result)) {
	c.Queue = queueName
	w.submit(n, key, w.encoded(c.Encode()), func(r *envelope.Result) {
		if r == nil {
			then(nil)
			return
		}
		if r.Repeated {
			w.counts.Repeated++
		}
		result := queue.ParseResult(r.Data)
		if result.Outcome == queue.Malformed {
			w.violate("commands are taken", "%v: %+v has the status %v", n, c, r.Status)
		}
		then(&result)
	})
}

func (w *queueWorld) submit(n *Node, key string, command []byte, then func(*envelope.Result)) {
	w.callWith(w.rng, n, w.encoded(envelope.Command(key, 0, command)), then)
}

func (w *queueWorld) encoded(command []byte, err error) []byte {
	if err != nil {
		w.violate("commands can be encoded", "%v", err)
	}
	return command
}
