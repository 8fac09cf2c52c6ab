package queue

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

func TestRestartedWorkerGetsItsPredecessorsJobFirst(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.put("open")
	d.put("close")
	dead := d.session()
	d.take(dead)
	d.alive(dead)
	next := d.session()
	d.take(next)
	d.has("open running 1", "close waiting 0")
	d.release(dead)
	d.take(next)
	d.has("open running 2", "close waiting 0")
}

func TestWitnessReportsOnlyWhatADecisionNeeds(t *testing.T) {
	d := deviceWithWorkerRules(t)
	w := NewWitness(d.queues)
	reports := func(want int) {
		t.Helper()
		commands, _, _ := w.Reports(d.now)
		d.equal(len(commands), want)
		for _, c := range commands {
			d.do(c)
		}
	}
	busy := d.session()
	idle := d.session()
	d.take(idle)
	d.put("a")
	a := *d.take(busy)
	w.Sends(a)
	d.equal(len(w.Parting(busy.Token)), 0)
	w.Hear(busy.Token, d.index)
	d.equal(len(w.Parting(busy.Token)), 1)
	reports(0)
	d.now += reportAfter
	reports(1)

	d.put("b")
	d.take(idle)
	d.has("a running 1", "b waiting 0")
	d.equal(w.Awaits(a, d.now), true)
	reports(0)
	w.Hear(busy.Token, d.index)
	d.equal(w.Awaits(a, d.now), false)
	reports(1)
	d.take(idle)
	d.has("a running 1", "b running 1")

	d.put("nobody is idle")
	w.Hear(busy.Token, d.index)
	reports(0)
}

func TestOrderedJobHoldsLaterOnesUntilItIsSetAside(t *testing.T) {
	d := deviceWithWorkerRules(t)
	h := d.session()
	d.putWith("tomorrow", Command{Ordered: true, After: 86_400_000})
	d.putWith("open", Command{Ordered: true})
	d.put("close")
	d.end(Fail, d.take(h))
	d.take(h)
	d.has("tomorrow scheduled 0", "open paused 1", "close waiting 0")
	d.now += firstPause
	d.end(Fail, d.take(h))
	d.take(h)
	d.has("tomorrow scheduled 0", "open failed 2", "close running 1")
}

func TestJobForLaterCountsAsPutAtItsTime(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.putWith("close", Command{After: 20, Ordered: true})
	d.putWith("wait", Command{After: 10})
	d.put("open")
	d.now += 100
	d.putWith("report", Command{Within: 5000, Waited: 500})
	h := d.session()
	for _, want := range []string{"open", "wait", "close", "report"} {
		j := d.take(h)
		d.equal(string(j.Value), want)
		d.end(Done, j)
	}
}

func TestTimesOfAJob(t *testing.T) {
	d := deviceWithWorkerRules(t)
	h := d.session()
	d.putWith("a", Command{After: 5000, Within: 2000, Waited: 1000})
	// The job is due after 4,001 ms: After, less Waited, plus one millisecond because cluster time is rounded down.
	d.now += 4000
	d.do(Command{Kind: Retry})
	d.take(h)
	d.has("a scheduled 0")
	d.now++
	j := d.take(h)
	// The deadline is the stamp of the put at 1,000, plus After and Within. Waited does not move it.
	d.equal(j.Deadline, stamp.Stamp{Clock: 7, Time: 8000})

	d.now += 2000
	d.do(Command{Kind: Advance})
	d.has("a running 1")
	d.end(Return, j)
	overdue, _ := d.queues.Overdue(d.now)
	d.do(overdue[0])
	d.has("a failed 1")
	d.equal(len(d.queues.Clocks()), 0)
	d.do(Command{Kind: Retry})
	d.equal(d.take(h).Within, raft.Time(0))
}

func TestScheduledJobIsDueUntilAnEntryHasItsTime(t *testing.T) {
	d := deviceWithWorkerRules(t)
	d.putWith("later", Command{After: 30_000})
	d.putWith("sooner", Command{After: 20_000})
	// A scheduled job is due one millisecond after its time, because cluster time is rounded down.
	d.equal(d.restarted().locks.Due(), d.now+20_001)
	d.now += 20_001
	d.apply(nil, nil)
	d.equal(d.locks.Due(), raft.Time(0))
	d.do(Command{Kind: Advance})
	d.equal(d.locks.Due(), d.now+10_000)
}

func TestOnlyARetryByIDLiftsADeadline(t *testing.T) {
	d := newestDevice(t)
	late := d.putWith("late", Command{Within: 2000})
	d.now += 2000
	d.putWith("in time", Command{Within: 2000, Attempts: 1})
	d.putWith("unknown", Command{Within: 60_000})
	h := d.session()
	d.end(Fail, d.take(h))
	d.end(Expire, d.take(h))
	// Three jobs are set aside, but only "in time" has not missed its deadline.
	d.equal(d.do(Command{Kind: Retry, State: Failed}).Count, uint64(1))
	d.has("late failed 0", "in time waiting 1", "unknown failed 1")
	d.do(Command{Kind: Retry, ID: late.ID, Last: late.ID})
	d.now += 2000
	d.do(Command{Kind: Advance})
	d.has("late waiting 0", "in time failed 1", "unknown failed 1")
}

func TestReserveOfQueuesComesOnTop(t *testing.T) {
	for d, want := range map[*device]int{deviceWithWorkerRules(t): MaxQueues, newestDevice(t): MaxQueues + fair.Queues.Reserve} {
		for i := range 2 * MaxQueues {
			d.putWith("v", Command{Queue: fmt.Sprint("q", i)})
		}
		d.equal(len(d.queues.Summaries()), want)
	}
}

func TestNewFieldsWaitForTheLevel(t *testing.T) {
	d := newDevice(t)
	for name, c := range map[string]Command{"after": {After: 1}, "within": {Within: 1}, "ordered": {Ordered: true}} {
		if got := d.putWith("a", c).Outcome; got != Malformed {
			t.Errorf("%s: the outcome is %d, want Malformed", name, got)
		}
	}
	d.put("old")
	d.now = 500
	d.apply(lock.Raise(lock.LevelWorkers))
	// A job from before the level counts its age from the entry that raised the level.
	d.equal(d.queues.Summaries()[0].Oldest, raft.Time(500))
}

func TestWorkersAreBoundedAndNeedNoRoom(t *testing.T) {
	d := deviceWithWorkerRules(t)
	room := d.keys.Private().Room()
	greedy := d.session()
	for i := range maxWorkers + 10 {
		d.do(Command{Kind: Take, Queue: fmt.Sprint("reply-", i), Lock: greedy.Name, Token: greedy.Token})
	}
	d.take(d.session())
	d = d.restarted()
	// The greedy lock stops at the limit. The second lock has no other record to give up, and still gets its first.
	d.equal(len(d.queues.Idle()), maxWorkers+1)
	d.equal(d.keys.Private().Room(), room)
	d.release(greedy)
	d.equal(len(d.events), 0)
	d.equal(d.restarted().queues.Idle(), []Summary{{Name: "q", Tracked: true, Workers: 1}})
}
