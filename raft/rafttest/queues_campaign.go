package rafttest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/app/stamp"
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

	tracked bool                 // the cluster has lock.LevelWorkers
	batched bool                 // it also has lock.LevelBatches
	timed   bool                 // jobs have times, and all clocks run alike
	judged  raft.Index           // the last entry that the judge has seen
	lives   map[raft.Index]*life // by the token of a session
}

// QueueStats has the statistics of a run with a queue.
type QueueStats struct {
	Acked, Repeated   int // acknowledged puts; those of them that were repetitions
	Again             int // attempts after the first
	Overtaken         int // reports on a job that had been handed out again
	Retried           int // jobs that were set aside
	Present           int // ephemeral keys
	Beside            int // jobs that were taken while an older one ran
	Scheduled         int // attempts at jobs for later
	InTime, Late      int // attempts at jobs with a deadline that began, and that an agent refused
	Batches, BrokenUp int // batches that were handed out; jobs of them that came again
}

func (s *QueueStats) add(o QueueStats) {
	s.Acked += o.Acked
	s.Repeated += o.Repeated
	s.Again += o.Again
	s.Overtaken += o.Overtaken
	s.Retried += o.Retried
	s.Present += o.Present
	s.Beside += o.Beside
	s.Scheduled += o.Scheduled
	s.InTime += o.InTime
	s.Late += o.Late
	s.Batches += o.Batches
	s.BrokenUp += o.BrokenUp
}

// RunQueues runs one seed of a cluster with a queue (package app/queue). In the first phase there are random faults,
// jobs fail, and workers stall and die. In the second phase there are no faults, and each acknowledged job must get done.
func RunQueues(seed uint64, trace int) (QueueStats, *Violation) {
	w := newQueueWorld(seed, trace, lockProfile(NewRand(seed^queuesSeed)))
	if w.rng.Chance(800) {
		w.timed = w.rng.Chance(600)
		w.raise(lock.LevelWorkers+w.rng.Intn(2), func(at raft.Index) {
			w.judged = at
			w.judgeEntry = w.judgeState
		})
	}
	for _, n := range w.Nodes {
		n.SetClock(1000)
		if !w.timed {
			n.SetClock(900 + w.rng.Intn(201))
		}
		w.tend(n)
		for range 1 + w.rng.Intn(2) {
			w.addWorker(workerSetup{n: n, queue: queueName, judge: w, lingers: 700})
		}
	}
	w.planFaults()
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

func newQueueWorld(seed uint64, trace int, p profile) *queueWorld {
	p.tight = false // commands are too large for the low limits
	p.every *= 10
	p.queues = true
	return &queueWorld{lockWorld: newLockWorld(seed, trace, p), lives: map[raft.Index]*life{}}
}

func (w *queueWorld) planFaults() {
	w.setNet()
	w.planFault()
	w.planMembership()
	if w.profile.snapshots {
		w.planSnapshot()
	}
}

// stackQueues layers the App as the agent does, in a cluster that has always had the level of queues.
func (w *lockWorld) stackQueues(keys *kv.Store) (*lock.App, *queue.App) {
	keys.Reserve(w.profile.reserved)
	locks, queues := queue.WithLocks(keys, keys)
	raise, err := lock.Raise(lock.LevelQueues)
	if err != nil {
		w.violate("commands can be encoded", "%v", err)
	}
	locks.Apply(raft.Entry{Kind: raft.EntryCommand, Data: raise})
	return locks, queues
}

// raise brings the cluster to a level at some early time, when it may have jobs already.
func (w *queueWorld) raise(level int, then func(at raft.Index)) {
	w.After(1+w.rng.Intn(50), func() {
		w.submit(w.Nodes[w.rng.Intn(len(w.Nodes))], w.encoded(lock.Raise(level)), func(r *envelope.Result) {
			if r == nil {
				w.raise(level, then)
				return
			}
			w.tracked = true
			w.batched = level >= lock.LevelBatches
			then(r.Index)
		})
	})
}

func (w *queueWorld) planPut() {
	w.After(1+w.rng.Intn(20), func() {
		if w.ending {
			return
		}
		w.put(w.withFurther(w.newJob()))
		w.planPut()
	})
}

func (w *queueWorld) newJob() *jobRecord {
	number := len(w.jobs)
	r := &jobRecord{putAt: w.clock.now, tracked: w.tracked}
	r.put = queue.Command{Kind: queue.Put, Value: fmt.Append(nil, number), Attempts: uint64(1 + number%3)}
	w.jobs = append(w.jobs, r)
	if !w.tracked {
		return r
	}
	r.put.Ordered = w.rng.Chance(100)
	if w.timed && w.rng.Chance(300) {
		r.put.After = raft.Time(w.rng.Between(1, 200*Tick))
	}
	if w.timed && w.rng.Chance(400) {
		r.put.Within = raft.Time(w.rng.Between(1, 400*Tick))
	}
	return r
}

// withFurther sometimes adds jobs to a put, which share its options. The first such job that may be passed is bad.
func (w *queueWorld) withFurther(first *jobRecord) []*jobRecord {
	batch := []*jobRecord{first}
	for w.batched && w.rng.Chance(600) {
		next := *first
		next.bad = !next.put.Ordered && !slices.ContainsFunc(w.jobs, func(r *jobRecord) bool { return r.bad })
		first.put.More = append(first.put.More, fmt.Append(nil, len(w.jobs)))
		w.jobs = append(w.jobs, &next)
		batch = append(batch, &next)
	}
	return batch
}

// put repeats the call on any device, until it is acknowledged. Its times count from the first try, as in an outbox.
func (w *queueWorld) put(batch []*jobRecord) {
	job := batch[0]
	n := w.Nodes[w.rng.Intn(len(w.Nodes))]
	if hasTimes := job.put.After+job.put.Within != 0; hasTimes && job.put.Stamp == nil {
		job.put.Stamp = &stamp.Stamp{Clock: clockOf(n), Time: n.now()}
	}
	c := job.put
	if c.Stamp != nil && c.Stamp.Clock == clockOf(n) {
		c.Waited = n.now() - c.Stamp.Time
	}
	w.change(n, "put "+string(c.Value), c, func(r *queue.Result) {
		if r == nil {
			w.put(batch)
			return
		}
		w.counts.Acked++
		for i, job := range batch {
			job.acked = true
			w.sawID(job, r.ID+uint64(i))
		}
	})
}

// planRetry lets a person retry the jobs that were set aside.
func (w *queueWorld) planRetry() {
	w.After(20+w.rng.Intn(80), func() {
		w.retry(queue.Command{State: queue.Failed})
		for _, r := range w.jobs {
			if w.batched && r.waitsForRetryByID() && w.rng.Chance(300) {
				r.named = true
				w.retry(queue.Command{ID: r.id, Last: r.id})
			}
		}
		w.planRetry()
	})
}

func (w *queueWorld) retry(c queue.Command) {
	c.Kind = queue.Retry
	w.change(w.Nodes[w.rng.Intn(len(w.Nodes))], "", c, func(r *queue.Result) {
		if r != nil {
			w.counts.Retried += int(r.Count)
		}
	})
}

// change proposes a command, by default for queueName. then gets nil if it is not known to be committed.
func (w *queueWorld) change(n *Node, key string, c queue.Command, then func(*queue.Result)) {
	c.Queue = cmp.Or(c.Queue, queueName)
	command := w.encoded(envelope.Variant(key, 0, w.encoded(c.Encode()), c.Essence()))
	w.callWith(w.rng, n, command, func(r *envelope.Result) {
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

func (w *queueWorld) submit(n *Node, command []byte, then func(*envelope.Result)) {
	w.callWith(w.rng, n, w.encoded(envelope.Command("", 0, command)), then)
}

func (w *queueWorld) encoded(command []byte, err error) []byte {
	if err != nil {
		w.violate("commands can be encoded", "%v", err)
	}
	return command
}
