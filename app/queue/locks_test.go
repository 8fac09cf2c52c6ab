package queue

import (
	"fmt"
	"math"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
)

func TestFencedAndEphemeralKeys(t *testing.T) {
	d := newDevice(t)
	old := d.acquire("pump")
	for _, key := range []string{"goes", "gets a TTL", "taken over"} {
		d.equal(d.putKey(key, old, true), kv.Done)
	}
	d.apply(kv.Put("goes", []byte("changed"), nil))
	d.apply(kv.PutTTL("gets a TTL", nil, 1000, nil))
	d.putKey("taken over", d.session(), true)
	d = d.restarted()
	d.release(old)
	d.equal(d.events, []kv.Event{{Kind: kv.EventExpire, Key: "goes"}})
	d.equal(d.putKey("late", old, false), kv.LockLost)
	d.acquire("pump")
	d.equal(d.putKey("late", old, false), kv.LockLost)
	d.hasKeys("gets a TTL", "taken over")
}

func TestRestoreKeepsThePresentEphemeralKeys(t *testing.T) {
	d := newDevice(t)
	then := d.session()
	d.putKey("then", then, true)
	backup := d.locks.Snapshot()
	d.release(then)
	now := d.session()
	d.putKey("now", now, true)
	d.must(d.adopt(backup))
	d.hasKeys("now")
	d.release(now)
	d.hasKeys()
}

func TestSessionsLeaveRoomForLocks(t *testing.T) {
	d := newDevice(t)
	for i := range lock.MaxSessions + 1 {
		d.acquire(fmt.Sprintf("~%063d", i))
	}
	for i := range lock.MaxLocks + 1 {
		d.acquire(fmt.Sprint(i))
	}
	d.equal(len(d.restarted().locks.Locks()), lock.MaxSessions+lock.MaxLocks)
}

// A member of an earlier release ignores these commands, and reads only the earlier snapshots.
func TestNothingChangesBelowTheLevel(t *testing.T) {
	d := blank(t)
	d.equal(kv.LevelFences, lock.LevelQueues)
	d.equal(d.put("a").Outcome, Malformed)
	d.equal(d.putKey("k", d.acquire("pump"), false), kv.Malformed)
	d.apply(kv.Command([]byte("c")), nil)
	d.equal(d.keys.Snapshot(), []byte{1, byte(d.index), 0})
	d.equal(d.restarted().keys.Commands(1, math.MaxUint64, 1).Floor, d.index+1)
}

func TestOnlyCommandsPushCommandsOut(t *testing.T) {
	d := newDevice(t)
	d.apply(kv.Command([]byte("open")), nil)
	at := d.index
	for range 100 {
		d.apply(kv.Put("noise", make([]byte, 60_000), nil))
	}
	d = d.restarted()
	kept := d.keys.Commands(1, math.MaxUint64, 1)
	d.equal(kept.Changes, []kv.Change{{Index: at, Term: 1, Events: []kv.Event{{Kind: kv.EventCommand, Value: []byte("open")}}}})
	d.equal(kept.Floor <= 1 && kept.Next == d.index+1, true)
	d.apply(kv.Command(make([]byte, kv.MaxRecentBytes)), nil)
	d.equal(d.restarted().keys.Commands(1, math.MaxUint64, 1).Floor, at+1)
	d.must(d.adopt(d.locks.Snapshot()))
	d.equal(d.keys.Commands(1, math.MaxUint64, 1), kv.Commands{Floor: d.index + 1, Next: d.index + 1})
}
