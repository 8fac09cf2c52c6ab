package envelope

import (
	"cmp"
	"crypto/sha256"
	"iter"
	"unique"

	"github.com/edgeraft/edgeraft/raft"
)

// Limits of the table of keys.
const (
	// MaxKeys is the number of keys in the table.
	MaxKeys = 1 << 16
	// KeepAtLeast is the shortest time for which a key without since is kept: one hour, in
	// milliseconds of cluster time. 18 such commands per second for an hour fill a table of
	// MaxKeys.
	KeepAtLeast = raft.Time(3600 * 1000)
	// MaxResultBytes is the length of the longest result that is stored with a key.
	MaxResultBytes = 512
	// MaxTableBytes is the memory of the table: the results, and recordCost for each key. With
	// results of the usual length, the table holds MaxKeys.
	MaxTableBytes = 12 << 20
)

// recordCost is the memory of a key without its result: the record and its part of the map.
const recordCost = 128

// Limits are the limits of a table. They must be the same on all devices.
type Limits struct {
	Keys        int
	KeepAtLeast raft.Time
	ResultBytes int
	TableBytes  int // at least enough for one record with its result
}

func (l *Limits) complete() {
	l.Keys = cmp.Or(l.Keys, MaxKeys)
	l.KeepAtLeast = cmp.Or(l.KeepAtLeast, KeepAtLeast)
	l.ResultBytes = cmp.Or(l.ResultBytes, MaxResultBytes)
	l.TableBytes = cmp.Or(l.TableBytes, MaxTableBytes)
}

// digest identifies a key. It is half of the key's SHA-256, so that even an attacker cannot choose
// two keys with the same digest.
type digest [sha256.Size / 2]byte

func digestOf(key []byte) digest {
	sum := sha256.Sum256(key)
	return digest(sum[:len(digest{})])
}

// record is the table entry of one key.
type record struct {
	key     digest
	index   raft.Index
	term    raft.Term
	time    raft.Time
	sum     uint64 // CRC-64 of the command; detects a key that is reused by mistake
	result  string
	guarded bool // the record may be forgotten at any time: the command had since, or the key had expired in a backup
	lost    bool // the result was longer than Limits.ResultBytes
	next    slot // of the following record in a table
}

func (r *record) cost() int { return recordCost + len(r.result) }

// slot is the position of a record in table.slots.
type slot uint32

// noSlot ends a list. It also stands for the place before the oldest record.
const noSlot slot = 0

// table holds the known keys as a linked list in order of their first use. A record stays in its
// slot: a slice that moves forward would have to be copied again and again, and each copy stops the
// loop of the device.
type table struct {
	limits Limits
	slots  []record // slots[noSlot] is no record; its next is the oldest one
	newest slot
	free   slot // begins the list of the unused slots
	// passed is where the search for a guarded record goes on: none up to this one is guarded. It
	// only saves time, so a snapshot does not have it.
	passed slot
	byKey  map[digest]slot
	bytes  int // limited by limits.TableBytes
	// floor is the index of the newest forgotten key, or of the last restore that added the keys of
	// another cluster: a since below that may be an index of the other cluster's log. 0: none.
	floor raft.Index

	promised [periods + 2]promises // a ring; a period has begun at each end
}

func newTable(l Limits) table {
	return table{limits: l, slots: make([]record, 1), byKey: make(map[digest]slot)}
}

// after returns the slot of the record that follows the one in s.
func (t *table) after(s slot) slot { return t.slots[s].next }

// records returns the records in order of their first use.
func (t *table) records() iter.Seq[record] {
	return func(yield func(record) bool) {
		for s := t.after(noSlot); s != noSlot; s = t.after(s) {
			if !yield(t.slots[s]) {
				return
			}
		}
	}
}

func (t *table) find(key digest) *record {
	s, known := t.byKey[key]
	if !known {
		return nil
	}
	return &t.slots[s]
}

// recordOf returns the record of a command with a key, without its result.
func recordOf(c command, e raft.Entry) record {
	return record{
		key: digestOf(c.key), sum: c.identity(), guarded: c.since != 0,
		index: e.Index, term: e.Term, time: e.Time,
	}
}

// check decides whether a command with a key is applied. The caller applies it if the Status is
// Applied and Repeated is false. The table then has space for its record.
func (t *table) check(next *record, since raft.Index, outOfOrder bool) Result {
	if r := t.find(next.key); r != nil {
		if r.sum != next.sum {
			return Result{Status: KeyReused, Index: r.index, Term: r.term}
		}
		return Result{Index: r.index, Term: r.term, Repeated: true, Data: []byte(r.result), DataLost: r.lost}
	}
	switch {
	case since >= next.index:
		return Result{Status: SinceAhead, Index: since}
	case since != 0 && since < t.floor:
		return Result{Status: KeyForgotten, Index: t.floor}
	}
	if wait, ok := t.makeRoom(next.time, outOfOrder); !ok {
		return Result{Status: TooManyKeys, RetryAfter: wait}
	}
	return Result{Index: next.index, Term: next.term}
}

// remember adds the record of an applied command with its result.
func (t *table) remember(r record, result []byte) {
	if r.lost = len(result) > t.limits.ResultBytes; !r.lost {
		r.result = unique.Make(string(result)).Value() // most results are equal and share their memory
	}
	t.add(r)
}

// promisedFor returns for how many more milliseconds a record must be kept, or 0.
func (t *table) promisedFor(r *record, now raft.Time) raft.Time {
	age := max(now, r.time) - r.time
	if r.guarded || age > t.limits.KeepAtLeast { // times are rounded down, so one more millisecond must pass
		return 0
	}
	return t.limits.KeepAtLeast - age + 1
}

// makeRoom forgets the oldest keys until the table has space for one more record with the longest
// result. With outOfOrder it skips the keys that must be kept. If it can forget no more, it returns
// the remaining time of the oldest key in milliseconds.
func (t *table) makeRoom(now raft.Time, outOfOrder bool) (wait raft.Time, ok bool) {
	for len(t.byKey) >= t.limits.Keys || len(t.byKey) > 0 && t.bytes+recordCost+t.limits.ResultBytes > t.limits.TableBytes {
		wait = t.promisedFor(&t.slots[t.after(noSlot)], now)
		switch {
		case wait == 0:
			t.forgetAfter(noSlot)
		case outOfOrder && t.seekGuarded(): // the other unguarded records are even younger
			t.forgetAfter(t.passed)
		default:
			return wait, false
		}
	}
	return 0, true
}

// seekGuarded moves passed to the place before the oldest guarded record, and reports whether there
// is one. All calls together pass each record once.
func (t *table) seekGuarded() bool {
	for s := t.after(t.passed); s != noSlot; s = t.after(s) {
		if t.slots[s].guarded {
			return true
		}
		t.passed = s
	}
	return false
}

// forgetAfter forgets the record that follows the one in before.
func (t *table) forgetAfter(before slot) {
	s := t.after(before)
	r := &t.slots[s]
	t.floor = max(t.floor, r.index)
	t.bytes -= r.cost()
	delete(t.byKey, r.key)
	t.slots[before].next = r.next
	if t.newest == s {
		t.newest = before
	}
	if t.passed == s {
		t.passed = before
	}
	*r = record{next: t.free} // frees the result
	t.free = s
}

// forgetIf asks about each record, from the oldest on. It counts the promises anew.
func (t *table) forgetIf(unwanted func(record) bool) {
	clear(t.promised[:])
	for before := noSlot; t.after(before) != noSlot; {
		r := &t.slots[t.after(before)]
		if unwanted(*r) {
			t.forgetAfter(before)
			continue
		}
		if !r.guarded {
			t.countPromise(r)
		}
		before = t.after(before)
	}
}

// add appends a record. The caller ensures that the key is new and that the table has space.
func (t *table) add(r record) {
	r.next = noSlot
	s := t.free
	if s == noSlot {
		s = slot(len(t.slots))
		t.slots = append(t.slots, r)
	} else {
		t.free = t.after(s)
		t.slots[s] = r
	}
	t.slots[t.newest].next = s
	t.newest = s
	t.byKey[r.key] = s
	t.bytes += r.cost()
	if !r.guarded {
		t.countPromise(&r)
	}
}
