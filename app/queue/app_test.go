package queue

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

func TestOldestFirstAndOneForEachLock(t *testing.T) {
	d := newDevice(t)
	d.put("a")
	d.put("b")
	d.put("c")
	first := d.session()
	d.equal(d.take(first), d.take(first))
	d.end(Done, d.take(d.session()))
	d.has("a running 1", "c waiting 0")
	d.release(first)
	d.take(d.session())
	d.has("a running 2", "c waiting 0")
	d.hasKeys()
}

func TestFailingJobPausesAndIsSetAside(t *testing.T) {
	d := newDevice(t)
	worker := d.session()
	d.put("bad")
	d.put("good")
	d.end(Return, d.take(worker))
	bad := d.take(worker)
	d.end(Fail, bad)
	d.end(Fail, bad)
	d.end(Done, d.take(worker))
	d.now += firstPause - 1
	d.take(worker)
	// The job was given back once and has failed once. The repeated Fail has changed nothing.
	d.has("bad paused 2")
	d.now++
	d.take(worker)
	d.release(worker)
	d.take(d.session())
	d.has("bad failed 3")
	d.equal(d.do(Command{Kind: Retry, State: Failed}).Count, uint64(1))
	d.end(Fail, d.take(d.session()))
	d.has("bad paused 4")
}

func TestJobThatAlwaysInterruptsItsWorkerIsSetAside(t *testing.T) {
	d := newDevice(t)
	d.put("reboot")
	for range freeReturns + 2 {
		d.end(Return, d.take(d.session()))
		d.now += firstPause
	}
	// Ten returns are free, and the next two use up the job's two attempts.
	d.has("reboot failed 12")
}

func TestLateReportCountsUntilTheNextAttempt(t *testing.T) {
	d := newDevice(t)
	d.put("a")
	d.put("b")
	var late []*Job
	workers := []lock.Held{d.session(), d.session()}
	for _, w := range workers {
		late = append(late, d.take(w))
	}
	d.apply(lock.Release(1, workers...))
	d.take(d.session())
	for _, kind := range []Kind{Done, Fail, Return} {
		d.equal(d.end(kind, late[0]), JobLost)
		d.equal(d.end(kind, late[1]), OK)
	}
	d.has("a running 2")
}

func TestFullQueueLeavesRoomAndDrainsInAFullState(t *testing.T) {
	d := newDevice(t)
	value := strings.Repeat("v", 60_000)
	for d.put(value).Outcome == OK {
	}
	d.equal(d.put(value).Outcome, Full)
	d.equal(d.queues.Summaries()[0].Full, true)
	d.equal(d.keys.Private().Room() >= kv.MaxStateBytes/2, true)
	for i := range 20 {
		for d.do(Command{Kind: Put, Queue: fmt.Sprint("r", i), Value: []byte(value), Attempts: 1}).Outcome == OK {
		}
	}
	d.equal(d.keys.Private().Room() >= ReservedBytes, true)
	for i := 0; d.keys.Private().Room() >= MaxReasonBytes; i++ {
		d.apply(kv.Put(fmt.Sprint(i), make([]byte, 60), nil))
	}
	worker := d.session()
	d.end(Fail, d.take(worker))
	d.equal(d.keys.Private().Room() >= 0, true)
	d.now += firstPause
	for j := d.take(worker); j != nil; j = d.take(worker) {
		d.end(Done, j)
	}
	d.has()
}

func TestDropInBatchesSparesLaterJobs(t *testing.T) {
	d := newDevice(t)
	for range maxJobsPerEntry + 1 {
		d.put("old")
	}
	first := d.do(Command{Kind: Drop, State: Waiting})
	d.put("new")
	d.equal(d.do(Command{Kind: Drop, State: Waiting, ID: first.ID, Last: first.Last}), Result{Last: first.Last, Count: 1})
	d.has("new waiting 0")
}

func TestRestoreOfABackup(t *testing.T) {
	d := newDevice(t)
	d.index = 1000
	d.now = 1 << 30
	worker := d.session()
	d.put("a")
	d.put("b")
	d.put("c")
	d.end(Fail, d.take(worker))
	b := d.take(worker)
	backup := d.locks.Snapshot()
	d.end(Done, b)
	c := d.take(worker)
	d.must(d.adopt(backup))
	d.has("a waiting 1", "b waiting 1", "c running 1")
	d.equal(d.end(Done, c), OK)

	other := blank(t)
	d.equal(other.adopt(backup) != nil, true)
	other.apply(lock.Raise(lock.KnownLevel()))
	d.must(other.adopt(backup))
	other.put("d")
	other.restarted().has("a waiting 1", "b waiting 1", "c waiting 0", "d waiting 0")
}

func TestIdleWorkersTakeTurns(t *testing.T) {
	d := newDevice(t)
	workers := []lock.Held{d.session(), d.session(), d.session()}
	ahead := func() (all []int) {
		for _, w := range workers {
			all = append(all, d.queues.Prospect("q", w.Token, 0).Ahead)
		}
		return all
	}
	for _, w := range workers {
		d.take(w)
	}
	d.put("a")
	d.end(Done, d.take(workers[0]))
	// The first worker has had its turn, and is now last.
	d.equal(ahead(), []int{2, 0, 1})
	d.put("b")
	d.end(Done, d.take(workers[2])) // nobody waits for the second one again
	d.equal(ahead(), []int{0, 0, 1})
}

// A device that restarts after each entry must decide like one that never does.
func TestIndexFollowsFromTheKeys(t *testing.T) {
	for seed := range uint64(30) {
		var snapshots [2][]byte
		for restarts := range snapshots {
			rng := rand.New(rand.NewPCG(seed, 0))
			d := newDevice(t)
			workers := []lock.Held{d.session(), d.session(), d.session()}
			for step := range 200 {
				if step == 10*int(seed) {
					d.apply(lock.Raise(lock.LevelWorkers + int(seed%2)))
				}
				d.randomStep(rng, &workers[rng.IntN(len(workers))])
				if restarts == 1 {
					before := d.queues.Summaries()
					d = d.restarted()
					d.equal(d.queues.Summaries(), before)
				}
			}
			snapshots[restarts] = d.locks.Snapshot()
		}
		if !bytes.Equal(snapshots[0], snapshots[1]) {
			t.Errorf("seed %d: the states differ", seed)
		}
	}
}

func (d *device) randomStep(rng *rand.Rand, worker *lock.Held) {
	d.now += 100
	switch rng.IntN(10) {
	case 8:
		d.do(batchOf("a b c"))
	case 9:
		d.do(Command{Kind: Take, Lock: worker.Name, Token: worker.Token, Batch: 4})
	case 0:
		d.put(fmt.Sprint(d.index))
	case 1:
		d.putWith("timed", Command{After: raft.Time(rng.IntN(2) * 900), Within: raft.Time(rng.IntN(2) * 3000), Ordered: rng.IntN(4) == 0})
		d.alive(*worker)
	case 2:
		d.release(*worker)
		*worker = d.session()
	case 3:
		d.do(Command{Kind: Retry + Kind(rng.IntN(2)), State: Running + State(rng.IntN(3))})
	case 4:
		d.putKey(fmt.Sprint(rng.IntN(4)), *worker, rng.IntN(3) > 0)
		d.take(*worker)
	default:
		if j := d.take(*worker); j != nil {
			d.end(Done+Kind(rng.IntN(3)), j)
		}
	}
}

func TestListGoesOnPageByPage(t *testing.T) {
	d := newDevice(t)
	var want []uint64
	for range 9 {
		want = append(want, d.put("job").ID)
	}
	d.take(d.session())
	for limit := 1; limit <= 10; limit++ {
		var got []uint64
		var page []Job
		for after, more := uint64(0), true; more; after = got[len(got)-1] {
			page, more = d.queues.List("q", 0, after, limit)
			for _, j := range page {
				got = append(got, j.ID)
			}
		}
		d.equal(fmt.Sprint(got), fmt.Sprint(want))
	}
}
