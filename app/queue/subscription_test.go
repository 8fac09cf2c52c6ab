package queue

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// subscribedDevice has subscribed the queue q, which then has got these commands.
func subscribedDevice(t *testing.T, words string) *device {
	d := newestDevice(t)
	d.equal(d.do(Command{Kind: Subscribe}), Result{})
	d.equal(d.propose(batchOf(words).Values()...), Result{})
	return d
}

func (d *device) propose(commands ...[]byte) Result {
	encoded := kv.Batch(commands)
	if len(commands) == 1 {
		encoded = kv.Command(commands[0])
	}
	if refusal := d.apply(encoded, nil); refusal != nil {
		return ParseResult(refusal)
	}
	return Result{}
}

// finishBatch reports on a batch of so many jobs.
func (d *device) finishBatch(first *Job, jobs uint64) Outcome {
	return d.do(Command{Kind: Done, ID: first.ID, Receipt: first.Receipt, Last: first.ID + jobs - 1}).Outcome
}

func (d *device) summary(name string) Summary {
	all := d.queues.Summaries()
	return all[slices.IndexFunc(all, func(s Summary) bool { return s.Name == name })]
}

func TestEachSubscriptionGetsTheLaterCommands(t *testing.T) {
	d := subscribedDevice(t, "a b")
	batch := d.index
	d.equal(len(d.events), 2)
	d.equal(d.do(Command{Kind: Subscribe}), Result{Count: 2})
	d.do(Command{Kind: Subscribe, Queue: "late"})
	d = d.restarted()
	d.propose([]byte("c"))
	for name, want := range map[string][]raft.Index{"q": {batch, batch, d.index}, "late": {d.index}} {
		var indexes []raft.Index
		jobs, _ := d.queues.List(name, 0, 0, 10)
		for _, j := range jobs {
			indexes = append(indexes, j.Index)
		}
		d.equal(indexes, want)
	}

	d.equal(d.do(Command{Kind: Unsubscribe}), Result{Count: 3})
	d.equal(d.do(Command{Kind: Unsubscribe}).Outcome, NotSubscribed)
	d.propose([]byte("d"))
	d.has("a waiting 0", "b waiting 0", "c waiting 0")
	d.takesBatch(d.session(), 2, "a b")
	d.takesBatch(d.session(), 2, "")
}

func TestSubscriptionsAreRefused(t *testing.T) {
	old := deviceWithWorkerRules(t)
	old.apply(lock.Raise(lock.LevelBatches))
	old.equal(old.do(Command{Kind: Subscribe}).Outcome, Malformed)
	old.equal(kv.LevelTrail, lock.LevelSubscriptions)

	d := subscribedDevice(t, "a")
	d.equal(d.put("job").Outcome, Mixed)
	d.do(Command{Kind: Unsubscribe})
	d.equal(d.put("job").Outcome, Mixed)
	d.putWith("job", Command{Queue: "plain"})
	d.equal(d.do(Command{Kind: Subscribe, Queue: "plain"}).Outcome, Mixed)
	for i := range MaxSubscriptions {
		d.equal(d.do(Command{Kind: Subscribe, Queue: fmt.Sprint("q", i)}).Outcome, OK)
	}
	d.equal(d.do(Command{Kind: Subscribe, Queue: "q0"}).Outcome, OK)
	d.equal(d.do(Command{Kind: Subscribe}).Outcome, TooMany)
}

func TestFullSubscriptionRefusesACommandForEverybody(t *testing.T) {
	d := subscribedDevice(t, "first")
	d.do(Command{Kind: Subscribe, Queue: "quick"})
	large := make([]byte, 60_000)
	accepted, warnedAt := 1, 0
	for d.propose(large).Outcome == OK {
		accepted++
		d.do(Command{Kind: Drop, Queue: "quick", State: Waiting})
		if warnedAt == 0 && d.summary("q").Behind {
			warnedAt = accepted
		}
	}
	d.equal(d.propose([]byte("small"), large), Result{Outcome: Full, Queue: "q", Count: uint64(accepted)})
	d.equal(len(d.events), 0)
	d.equal(d.summary("q").Waiting, accepted)
	d.equal(d.summary("q").Full, true)
	d.equal(d.summary("quick"), Summary{Name: "quick", Tracked: true, Subscribed: true})
	if warnedAt < accepted/3 || warnedAt > accepted*2/3 {
		t.Errorf("the warning has come at %d of %d commands", warnedAt, accepted)
	}
	d.equal(d.putWith("job", Command{Queue: "plain"}).Outcome, OK)

	d.do(Command{Kind: Unsubscribe})
	d.equal(d.propose(large).Outcome, OK)
}

func TestFailingCommandHoldsItsQueueAndBatchesResume(t *testing.T) {
	d := subscribedDevice(t, "a bad c d e")
	h, other := d.session(), d.session()
	d.end(Fail, d.takesBatch(h, 4, "a bad c d"))
	d.end(Done, d.takesBatch(h, 4, "a"))
	var bad *Job
	for failures := range 3 * stuckAfter {
		d.equal(d.summary("q").Stuck != 0, failures >= stuckAfter)
		bad = d.takesBatch(h, 4, "bad")
		d.alive(h)
		d.takesBatch(other, 4, "")
		d.end(Fail, bad)
		d.takesBatch(other, 4, "")
		d.now += firstPause << maxDoublings
	}
	d.equal(d.do(Command{Kind: Retry, State: Failed}).Count, uint64(1))
	d = d.restarted()
	d.equal(d.summary("q").Stuck, bad.ID)
	d.do(Command{Kind: Drop, ID: bad.ID, Last: bad.ID})
	d.equal(d.summary("q").Stuck, uint64(0))
	d.takesBatch(other, 4, "c d e")
}

func TestUnfinishedBatchComesInSmallerParts(t *testing.T) {
	commands := func(n int) string { return strings.TrimSpace(strings.Repeat("c ", n)) }
	for kind, sizes := range map[Kind][]int{Fail: {100, partJobs, 1}, Return: {100, 100, partJobs, 1}} {
		d := subscribedDevice(t, commands(100))
		h := d.session()
		for _, size := range sizes {
			d.end(kind, d.takesBatch(h, 100, commands(size)))
		}
	}
}

// If the Done removed b and c, the second worker would apply a after them, and they would not come again.
func TestLateDoneCountsOnlyWhileTheQueueHasNotMoved(t *testing.T) {
	for name, meanwhile := range map[string]func(*device){
		"nothing":           func(*device) {},
		"the first runs":    func(d *device) { d.takesBatch(d.session(), 1, "a") },
		"the first is done": func(d *device) { d.end(Done, d.takesBatch(d.session(), 1, "a")) },
	} {
		d := subscribedDevice(t, "a b c d")
		h := d.session()
		first := d.takesBatch(h, 3, "a b c")
		d.release(h)
		meanwhile(d)
		outcome := d.finishBatch(first, 3)
		if waiting := d.summary("q").Waiting; (name == "nothing") != (outcome == OK && waiting == 1) || (name != "nothing" && waiting != 3) {
			t.Errorf("%s: the outcome is %d, and %d commands wait", name, outcome, waiting)
		}
	}
}

func TestRestoredSubscriptionBeginsAtItsFront(t *testing.T) {
	d := subscribedDevice(t, "a b c d")
	backup := d.locks.Snapshot()
	d.do(Command{Kind: Subscribe, Queue: "newer"})
	h := d.session()
	d.finishBatch(d.takesBatch(h, 2, "a b"), 2)
	running := d.takesBatch(h, 2, "c d")
	d.must(d.adopt(backup))

	d.equal(len(d.queues.Summaries()), 1)
	d.equal(d.finishBatch(running, 2), JobLost)
	d.takesBatch(d.session(), 9, "")
	d.end(Done, d.takesBatch(h, 9, "a"))
	d.propose([]byte("e"))
	d.takesBatch(h, 9, "b c d e")
}

func TestStoredBytesWithSubscriptions(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.apply(lock.Raise(lock.LevelSubscriptions))
	h := d.session()
	var got strings.Builder
	record := func(command []byte, err error) { fmt.Fprintf(&got, "%x =%x\n", command, d.apply(command, err)) }
	record(Command{Kind: Subscribe, Queue: "q"}.Encode())
	record(Command{Kind: Subscribe, Queue: "p"}.Encode())
	record(kv.Batch(batchOf("a b").Values()), nil)
	record(Command{Kind: Unsubscribe, Queue: "p"}.Encode())
	record(kv.Command([]byte("c")), nil)
	record(kv.Put("k", []byte("v"), nil))
	record(Command{Kind: Take, Queue: "q", Lock: h.Name, Token: h.Token, Batch: 2}.Encode())
	fmt.Fprintf(&got, "%x\n%x\n", Result{Outcome: Full, Count: 3, Queue: "q"}.encode(), d.locks.Snapshot())
	want, err := os.ReadFile("testdata/level9.golden")
	d.must(err)
	d.equal(got.String(), string(want))
	d.restarted().has("a running 1", "b running 1", "c waiting 0")
}

// Between two parts of a long drop, a worker would otherwise get a command from the middle of the queue.
func TestLongDropLeavesTheFrontToTheLast(t *testing.T) {
	for _, running := range []uint64{0, MaxBatchJobs} {
		d := subscribedDevice(t, "front")
		for range 3 {
			d.propose(slices.Repeat([][]byte{{'c'}}, MaxBatchJobs)...)
		}
		if h := d.session(); running > 0 {
			d.do(Command{Kind: Take, Lock: h.Name, Token: h.Token, Batch: running})
		}
		r := d.do(Command{Kind: Drop})
		dropped := r.Count
		d.propose([]byte("newer"))
		for r.ID != 0 {
			d.equal(string(d.queues.jobs.front("q").Value), "front")
			r = d.do(Command{Kind: Drop, ID: r.ID, Last: r.Last})
			dropped += r.Count
		}
		d.equal(dropped, uint64(1+3*MaxBatchJobs))
		d.has("newer waiting 0")
	}
}
