package queue

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/stamp"
)

// The golden file has a log with every kind of command, the result of each, and last the snapshot.
func TestStoredBytes(t *testing.T) {
	d := blank(t)
	var got strings.Builder
	record := func(command []byte, err error) { fmt.Fprintf(&got, "%x =%x\n", command, d.apply(command, err)) }
	record(lock.Raise(lock.LevelQueues))
	record(lock.Acquire("~s", "aaaaaaaaaaaaaaaa", 10_000, "", lock.Start{}))
	take := Command{Kind: Take, Lock: "~s", Token: 2}
	for _, c := range []Command{
		{Kind: Put, Value: []byte("a"), Attempts: 1}, {Kind: Put, Value: []byte("b"), Attempts: 5}, {Kind: Put, Attempts: 5},
		take, {Kind: Fail, ID: 3, Receipt: 6, Reason: "dry"},
		take, {Kind: Return, ID: 4, Receipt: 8},
		take, {Kind: Done, ID: 4, Receipt: 10},
		{Kind: Retry, State: Failed}, {Kind: Drop, ID: 5, Last: 5}, take,
	} {
		c.Queue = "q"
		record(c.Encode())
	}
	put, err := kv.Put("k", []byte("v"), nil)
	d.must(err)
	record(kv.Fenced(put, kv.Fence{Lock: "~s", Token: 2, Ephemeral: true}))
	record(kv.Command([]byte("c")), nil)
	fmt.Fprintf(&got, "%x\n", d.locks.Snapshot())

	want, err := os.ReadFile("testdata/level5.golden")
	d.must(err)
	d.equal(got.String(), string(want))
	d.restarted().has("a running 2")
}

func TestStoredBytesWithWorkers(t *testing.T) {
	d := deviceWithWorkerRules(t)
	outer := envelope.New(d.locks)
	var got strings.Builder
	h := d.session()
	backup := d.locks.Snapshot()
	d.put("removed")
	d.must(d.adopt(backup))
	take := Command{Kind: Take, Lock: h.Name, Token: h.Token, Heard: 5}
	timed := Command{Kind: Put, Queue: "q", Value: []byte("t"), Attempts: 5, After: 900, Within: 60, Waited: 3, Stamp: &stamp.Stamp{Clock: 7, Time: 8}}
	plain := Command{Kind: Put, Queue: "q", Value: []byte("o"), Attempts: 5, Ordered: true}
	for i, c := range []Command{
		timed, {Kind: PutMany, Jobs: []Command{plain, plain}},
		take, {Kind: Return, ID: 7, Receipt: 8, Unstarted: true},
		take, {Kind: Expire, ID: 7, Receipt: 10},
		take, {Kind: Alive, Signs: []Sign{{h.Token, 12, 12}}}, {Kind: Fail, ID: 8, Receipt: 12}, {Kind: Advance},
	} {
		c.Queue = "q"
		command := d.keyed(fmt.Sprint(i), c)
		fmt.Fprintf(&got, "%x =%x\n", command, outer.Apply(d.entry(command)))
	}
	fmt.Fprintf(&got, "%x\n", d.locks.Snapshot())
	want, err := os.ReadFile("testdata/level7.golden")
	d.must(err)
	d.equal(got.String(), string(want))
	d.restarted().has("t scheduled 0", "o failed 2", "o paused 1")

	repeat := func() envelope.Result {
		r, err := envelope.ParseResult(outer.Apply(d.entry(d.keyed("0", timed))))
		d.must(err)
		return r
	}
	timed.Stamp.Time++
	d.equal(repeat().Repeated, true)
	timed.Within++
	d.equal(repeat().Status, envelope.KeyReused)
}

func (d *device) keyed(key string, c Command) []byte {
	data, err := c.Encode()
	d.must(err)
	command, err := envelope.Variant(key, 0, data, c.Essence())
	d.must(err)
	return command
}

func TestLargestJobSurvivesASnapshot(t *testing.T) {
	d := newDevice(t)
	d.put(strings.Repeat("v", kv.MaxValueBytes))
	d.end(Fail, d.take(d.session()))
	d.equal(d.restarted().queues.Summaries()[0].Paused, 1)
}
