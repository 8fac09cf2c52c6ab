package queue

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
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

func TestLargestJobSurvivesASnapshot(t *testing.T) {
	d := newDevice(t)
	d.put(strings.Repeat("v", kv.MaxValueBytes))
	d.end(Fail, d.take(d.session()))
	d.equal(d.restarted().queues.Summaries()[0].Paused, 1)
}
