package queue

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
)

// batchOf returns the put of a job for each word.
func batchOf(words string) Command {
	var values [][]byte
	for _, word := range strings.Split(words, " ") {
		values = append(values, []byte(word))
	}
	return Command{Kind: Put, Queue: "q", Value: values[0], More: values[1:], Attempts: 2}
}

// takesBatch checks the values that a worker gets, and returns its first job.
func (d *device) takesBatch(h lock.Held, most uint64, want string) *Job {
	d.Helper()
	d.do(Command{Kind: Take, Lock: h.Name, Token: h.Token, Batch: most})
	first := d.queues.Prospect("q", h.Token, d.now).Job
	var got []string
	if first != nil {
		for _, j := range d.queues.Batch(*first) {
			got = append(got, string(j.Value))
		}
	}
	d.equal(strings.Join(got, " "), want)
	return first
}

func TestBatchIsStoredWholeOrNotAtAll(t *testing.T) {
	d := newestDevice(t)
	large := batchOf(strings.Repeat(strings.Repeat("v", 500)+" ", MaxBatchJobs-1))
	stored := 0
	for d.do(large).Outcome == OK {
		stored += MaxBatchJobs
	}
	d.equal(d.queues.Summaries()[0].Waiting, stored)
	d.equal(d.queues.Summaries()[0].Bytes, large.Cost()*(stored/MaxBatchJobs))
	d.equal(d.do(batchOf("a b")).Outcome, OK)

	large.More = append(large.More, nil)
	_, err := large.Encode()
	d.equal(err != nil, true)
	d.equal(deviceWithWorkerRules(t).do(batchOf("a b")).Outcome, Malformed)
}

func TestBatchThatIsNotDoneBlamesNoJob(t *testing.T) {
	for name, end := range map[string]func(*device, lock.Held, *Job){
		"fail":   func(d *device, _ lock.Held, j *Job) { d.end(Fail, j) },
		"return": func(d *device, _ lock.Held, j *Job) { d.end(Return, j) },
		"death":  func(d *device, h lock.Held, _ *Job) { d.alive(h); d.release(h) },
	} {
		t.Run(name, func(t *testing.T) {
			d := newestDevice(t)
			d.do(batchOf("a bad c d e"))
			h := d.session()
			end(d, h, d.takesBatch(h, 3, "a bad c"))
			d = d.restarted()
			h = d.session()
			d.end(Done, d.takesBatch(h, 3, "a"))
			d.end(Fail, d.takesBatch(h, 3, "bad"))
			d.end(Done, d.takesBatch(h, 3, "c"))
			d.end(Done, d.takesBatch(h, 3, "d e"))
			// The job was handed out twice, but only the single attempt counts. A second failure would have set it
			// aside.
			d.has("bad paused 2")
		})
	}
}

func TestJobsWithStrictOptionsComeAlone(t *testing.T) {
	for name, option := range map[string]Command{
		"ordered":          {Ordered: true},
		"with a deadline":  {Within: 60_000},
		"with one attempt": {Attempts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			d := newestDevice(t)
			d.do(batchOf("a b"))
			d.putWith("strict", option)
			d.putWith("later", Command{After: 60_000})
			d.do(batchOf("c d"))
			h := d.session()
			for _, want := range []string{"a b", "strict", "c d"} {
				d.end(Done, d.takesBatch(h, 10, want))
			}
		})
	}
}

func TestTakenBatchHasALimitInBytes(t *testing.T) {
	d := newestDevice(t)
	half := strings.Repeat("v", MaxBatchBytes/2)
	for range 3 {
		d.put(half)
	}
	d.takesBatch(d.session(), 3, half+" "+half)
}

func TestBatchEndsAtAJobThatWouldOvertake(t *testing.T) {
	d := newestDevice(t)
	one, two := d.session(), d.session()
	d.do(batchOf("a b c d"))
	d.takesBatch(one, 2, "a b")
	d.alive(one)
	d.put("after its last sign of life")
	d.takesBatch(two, 10, "c d")
}

func TestLateDoneCountsForTheWholeBatch(t *testing.T) {
	d := newestDevice(t)
	d.do(batchOf("a b c d e"))
	one, two := d.session(), d.session()
	first := d.takesBatch(one, 2, "a b")
	d.alive(one)
	d.takesBatch(two, 2, "c d")
	d.apply(lock.Release(1, one, two))
	for range 2 {
		d.equal(d.do(Command{Kind: Done, ID: first.ID, Last: first.ID + 1, Receipt: first.Receipt}).Outcome, OK)
	}
	d.has("c waiting 1", "d waiting 1", "e waiting 0")
}

func TestLateDoneFailsWhileAnotherWorkerHasAJobOfTheBatch(t *testing.T) {
	d := newestDevice(t)
	d.do(batchOf("a b c"))
	one, two := d.session(), d.session()
	first := d.takesBatch(one, 3, "a b c")
	d.release(one)
	d.end(Done, d.takesBatch(two, 3, "a"))
	d.takesBatch(two, 3, "b")
	d.equal(d.do(Command{Kind: Done, ID: first.ID, Last: first.ID + 2, Receipt: first.Receipt}).Outcome, JobLost)
	d.has("b running 2")
}

func TestDropEndsTheAttemptAtABatch(t *testing.T) {
	d := newestDevice(t)
	id := d.do(batchOf("a b c")).ID
	h := d.session()
	first := d.takesBatch(h, 3, "a b c")
	d.do(Command{Kind: Drop, ID: id + 1, Last: id + 1})
	d.equal(d.end(Fail, first), JobLost)
	// The drop has begun a second attempt at the rest of the batch, under a new receipt.
	d.has("a running 2", "c running 2")
	d.end(Done, d.takesBatch(h, 3, "a c"))
	d.has()
}

func TestBatchesOfCommandsLeaveTheHistoryWhole(t *testing.T) {
	commands := make([][]byte, kv.MaxBatchCommands)
	for i := range commands {
		commands[i] = fmt.Appendf(nil, "%300d", i)
	}
	old := deviceWithWorkerRules(t)
	old.apply(kv.Batch(commands), nil)
	old.equal(len(old.events), 0)

	d := newestDevice(t)
	d.equal(kv.LevelBatches, lock.LevelBatches)
	for range 5 {
		d.apply(kv.Batch(commands), nil)
	}
	events := d.events
	d.equal(len(events), len(commands))
	kept := d.restarted().keys.Commands(1, math.MaxUint64, 1)
	d.equal(kept.Floor, d.index-2)
	d.equal(kept.Changes, []kv.Change{{Index: kept.Floor, Term: 1, Events: events}})
	d.equal(kept.Next, kept.Floor+1)
	d.apply(kv.Batch(append(commands, nil)), nil)
	d.equal(len(d.events), 0)
}

func TestStoredBytesWithBatches(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.apply(lock.Raise(lock.LevelBatches))
	h := d.session()
	var got strings.Builder
	record := func(command []byte, err error) { fmt.Fprintf(&got, "%x =%x\n", command, d.apply(command, err)) }
	record(batchOf("a  c").Encode())
	record(Command{Kind: PutMany, Queue: "q", Jobs: []Command{batchOf("d"), batchOf("e f")}}.Encode())
	record(Command{Kind: Take, Queue: "q", Lock: h.Name, Token: h.Token, Batch: 2}.Encode())
	record(kv.Batch(batchOf("x  z").Values()), nil)
	fmt.Fprintf(&got, "%x\n", d.locks.Snapshot())
	want, err := os.ReadFile("testdata/level8.golden")
	d.must(err)
	d.equal(got.String(), string(want))
	d.restarted().has("a running 1", " running 1", "c waiting 0", "d waiting 0", "e waiting 0", "f waiting 0")
}
