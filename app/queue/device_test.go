package queue

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

// device applies commands to the layers of an agent.
type device struct {
	*testing.T
	keys   *kv.Store
	locks  *lock.App
	queues *App
	index  raft.Index
	now    raft.Time
	events []kv.Event // of the last entry
}

func blank(t *testing.T) *device {
	d := &device{T: t}
	d.keys = kv.New(kv.Options{Observe: func(c kv.Change) { d.events = c.Events }})
	d.locks, d.queues = WithLocks(d.keys, d.keys)
	return d
}

// newDevice has only the rules of lock.LevelQueues.
func newDevice(t *testing.T) *device {
	d := blank(t)
	d.apply(lock.Raise(lock.LevelQueues))
	return d
}

func (d *device) entry(data []byte) raft.Entry {
	d.index++
	return raft.Entry{Index: d.index, Term: 1, Time: d.now, Kind: raft.EntryCommand, Data: data}
}

func (d *device) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *device) equal(got, want any) {
	d.Helper()
	if !reflect.DeepEqual(got, want) {
		d.Fatalf("got %+v, want %+v", got, want)
	}
}

func (d *device) apply(command []byte, err error) []byte {
	d.Helper()
	d.must(err)
	return d.locks.Apply(d.entry(command))
}

func (d *device) do(c Command) Result {
	d.Helper()
	c.Queue = cmp.Or(c.Queue, "q")
	return ParseResult(d.apply(c.Encode()))
}

// put stores a job that is set aside at its second failure.
func (d *device) put(value string) Result {
	return d.do(Command{Kind: Put, Value: []byte(value), Attempts: 2})
}

func (d *device) acquire(name string) lock.Held {
	d.apply(lock.Acquire(name, "aaaaaaaaaaaaaaaa", 10_000, "", lock.Start{}))
	return lock.Held{Name: name, Token: d.index}
}

func (d *device) session() lock.Held { return d.acquire(fmt.Sprint("~", d.index)) }

func (d *device) release(h lock.Held) { d.apply(lock.Release(0, h)) }

func (d *device) take(h lock.Held) *Job {
	d.do(Command{Kind: Take, Lock: h.Name, Token: h.Token})
	return d.queues.Prospect("q", h.Token, d.now).Job
}

func (d *device) end(kind Kind, j *Job) Outcome {
	return d.do(Command{Kind: kind, ID: j.ID, Receipt: j.Receipt, Reason: strings.Repeat("r", MaxReasonBytes)}).Outcome
}

// has checks all jobs of the queue. Each string gives a job's value, its state, and how often it was handed out.
func (d *device) has(want ...string) {
	d.Helper()
	var got []string
	jobs, _ := d.queues.List("q", 0, 0, 100)
	for _, j := range jobs {
		got = append(got, fmt.Sprintf("%s %v %d", j.Value, j.State, j.Attempts))
	}
	d.equal(got, want)
}

func (d *device) restarted() *device {
	next := blank(d.T)
	next.index = d.index
	next.now = d.now
	d.must(next.locks.Restore(d.locks.Snapshot()))
	return next
}

func (d *device) adopt(backup []byte) error { return d.locks.Adopt(backup, 0, d.entry(nil)) }

func (d *device) putKey(key string, h lock.Held, ephemeral bool) kv.Outcome {
	command, err := kv.Put(key, []byte("v"), nil)
	d.must(err)
	result, err := kv.ParseResult(d.apply(kv.Fenced(command, kv.Fence{Lock: h.Name, Token: h.Token, Ephemeral: ephemeral})))
	d.must(err)
	return result.Outcome
}

func (d *device) hasKeys(want ...string) {
	d.Helper()
	var got []string
	for _, it := range d.keys.Present("").Items {
		got = append(got, it.Key)
	}
	d.equal(got, want)
	d.equal(d.keys.Stats().Keys, len(want))
}

// deviceWithWorkerRules has the rules of lock.LevelWorkers, but no batches.
func deviceWithWorkerRules(t *testing.T) *device {
	d := newDevice(t)
	d.now = 1000
	d.apply(lock.Raise(lock.LevelWorkers))
	return d
}

// newestDevice has the rules of all levels.
func newestDevice(t *testing.T) *device {
	d := deviceWithWorkerRules(t)
	d.apply(lock.Raise(lock.KnownLevel()))
	return d
}

func (d *device) putWith(value string, c Command) Result {
	c.Kind = Put
	c.Value = []byte(value)
	c.Attempts = cmp.Or(c.Attempts, 2)
	if c.Within != 0 {
		c.Stamp = &stamp.Stamp{Clock: 7, Time: d.now}
	}
	return d.do(c)
}

// alive tells the cluster that a worker has just called, and that its job has begun.
func (d *device) alive(h lock.Held) {
	sign := Sign{Token: h.Token, Heard: d.index}
	if j := d.queues.Prospect("q", h.Token, d.now).Job; j != nil {
		sign.Begun = j.Receipt
	}
	d.do(Command{Kind: Alive, Signs: []Sign{sign}})
}
