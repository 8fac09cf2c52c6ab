package envelope

import (
	"github.com/edgeraft/edgeraft/raft"
)

// LevelPromises is the level from which a restore keeps every key that either cluster has promised, or is refused.
// It equals lock.LevelPromises.
const LevelPromises = 6

// merge returns a table with the keys of t and those of another cluster's backup, which was taken at that cluster's
// time taken. e is the commit of the restore. If the promised keys of both do not fit, merge returns only the
// milliseconds until they would.
func (t *table) merge(from *table, taken raft.Time, e raft.Entry) (merged table, wait raft.Time) {
	added := make([]record, 0, len(from.byKey))
	replaced := make(map[digest]bool)
	for r := range from.records() {
		if r, ok := t.arrival(r, taken, e); ok {
			added = append(added, r)
			replaced[r.key] = true
		}
	}
	own := make([]record, 0, len(t.byKey))
	for r := range t.records() {
		if !replaced[r.key] {
			own = append(own, r)
		}
	}

	room := space{keys: t.limits.Keys, bytes: t.limits.TableBytes}
	room.take(own)
	room.take(added)
	added = t.shed(&room, added, e.Time) // first, because repetitions of this cluster's keys may be under way
	own = t.shed(&room, own, e.Time)
	if room.overdrawn() {
		return table{}, t.timeToFit(room, own, e.Time)
	}

	merged = newTable(t.limits)
	merged.floor = e.Index
	for _, r := range own {
		merged.add(r)
	}
	for _, r := range added {
		merged.add(r)
	}
	return merged, 0
}

// arrival returns the record that a key of the backup gets in this cluster. ok is false if the present one will do.
// Two clusters have no common clock, so a promise that was open at the backup begins anew.
func (t *table) arrival(r record, taken raft.Time, e raft.Entry) (_ record, ok bool) {
	promised := t.promisedFor(&r, taken) > 0
	switch known := t.find(r.key); {
	case known == nil:
	case !promised || known.sameUse(r):
		return record{}, false
	case t.promisedFor(known, e.Time) > 0:
		r = *known // both have promised it, and this cluster's result stands
	}
	r.guarded = !promised
	r.index = e.Index
	r.term = e.Term
	r.time = e.Time
	return r, true
}

// sameUse reports whether two records stem from one entry, as in a cluster and the one that was recovered from it.
func (r *record) sameUse(other record) bool {
	other.next = r.next
	return *r == other
}

// shed removes the oldest records that may be forgotten, while space is lacking.
func (t *table) shed(room *space, records []record, now raft.Time) []record {
	kept := records[:0]
	for _, r := range records {
		if room.overdrawn() && t.promisedFor(&r, now) == 0 {
			room.reclaim(r)
			continue
		}
		kept = append(kept, r)
	}
	return kept
}

// timeToFit returns the milliseconds until enough of these promised records may be forgotten.
func (t *table) timeToFit(room space, promised []record, now raft.Time) raft.Time {
	for _, r := range promised {
		room.reclaim(r)
		if !room.overdrawn() {
			return t.promisedFor(&r, now)
		}
	}
	return t.limits.KeepAtLeast + 1
}

// space is what is left of the limits of a table.
type space struct{ keys, bytes int }

func (s *space) overdrawn() bool { return s.keys < 0 || s.bytes < 0 }

func (s *space) take(records []record) {
	for _, r := range records {
		s.keys--
		s.bytes -= r.cost()
	}
}

func (s *space) reclaim(r record) {
	s.keys++
	s.bytes += r.cost()
}

// needsMerge reports whether adopt could do harm with the table of a backup. It may drop any key. It also promises
// the expired keys for another hour, and more of them than the spare part would take the room of programs.
func (t *table) needsMerge(taken raft.Time) bool {
	expired := 0
	for r := range t.records() {
		if t.promisedFor(&r, taken) > 0 {
			return true
		}
		if !r.guarded {
			expired++
		}
	}
	return expired > t.limits.Keys/sparePart
}
