package envelope

import (
	"github.com/edgeraft/edgeraft/raft"
)

// smallUsersPart makes a restore keep a twelfth of the table free of promised keys. That room covers sparePart and the
// reserve of the agents.
const smallUsersPart = 12

// merger adds the keys of another cluster's backup to a table. A key is promised while its cluster must still remember
// it (table.promisedFor).
type merger struct {
	into   *table
	commit raft.Entry
	added  []record
	// replaced has the keys of added that the table already has.
	replaced map[digest]bool
	// theirs is the space of all keys that the other cluster had promised.
	theirs space
}

// newMerger plans a merge, and changes neither table. taken is the other cluster's time of the backup.
func newMerger(into, from *table, taken raft.Time, commit raft.Entry) *merger {
	m := &merger{into: into, commit: commit, added: make([]record, 0, len(from.byKey)), replaced: make(map[digest]bool)}
	for r := range from.records() {
		promised := from.promisedFor(&r, taken) > 0
		if promised {
			m.theirs.add(r)
		}
		next, ok := m.adoptedRecord(r, promised)
		if !ok {
			continue
		}
		m.added = append(m.added, next)
		if into.find(r.key) != nil {
			m.replaced[r.key] = true
		}
	}
	return m
}

// adoptedRecord returns the record that a key of the backup gets in this cluster. ok is false if this cluster's record
// of the key can stay as it is.
func (m *merger) adoptedRecord(r record, promised bool) (_ record, ok bool) {
	switch known := m.into.find(r.key); {
	case known == nil:
	case !promised || known.sameUse(r):
		return record{}, false
	case m.promised(*known):
		// Both clusters have promised the key, and this cluster's result stands.
		r = *known
	}
	// Two clusters have no common clock, so a promise that was open at the backup begins anew.
	r.guarded = !promised
	r.index = m.commit.Index
	r.term = m.commit.Term
	r.time = m.commit.Time
	return r, true
}

func (m *merger) promised(r record) bool { return m.into.promisedFor(&r, m.commit.Time) > 0 }

// sameUse reports whether two records stem from the same entry. That happens if one cluster was recovered from the
// other.
func (r *record) sameUse(other record) bool {
	other.next = r.next
	return *r == other
}

// wait returns the milliseconds until the promised keys of both clusters leave room for small users, or 0 if they do so
// now.
func (m *merger) wait() raft.Time {
	var used space
	for _, r := range m.added {
		if m.promised(r) {
			used.add(r)
		}
	}
	if used.keys == 0 {
		return 0
	}
	stays := func(r record) bool { return m.promised(r) && !m.replaced[r.key] }
	for r := range m.into.records() {
		if stays(r) {
			used.add(r)
		}
	}
	limits := m.into.limits
	// The limit is at least what the backup needs. Otherwise a nearly full backup could not even be restored into a
	// cluster without promises.
	most := space{
		keys:  max(limits.Keys-limits.Keys/smallUsersPart, m.theirs.keys),
		bytes: max(limits.TableBytes-limits.TableBytes/smallUsersPart, m.theirs.bytes),
	}
	var wait raft.Time
	for r := range m.into.records() {
		if used.exceeds(most) && stays(r) {
			used.remove(r)
			wait = m.into.promisedFor(&r, m.commit.Time)
		}
	}
	// The keys do not fit even after all other promises have ended, because this cluster has longer results for keys
	// that both clusters know.
	if used.exceeds(most) {
		return limits.KeepAtLeast + 1
	}
	return wait
}

// merge changes the table. The caller has checked that wait returns 0. To make room, merge drops the oldest keys that
// may be forgotten.
func (m *merger) merge() {
	t := m.into
	// A since below this index may be an index of the other cluster's log, and proves nothing here.
	t.floor = m.commit.Index
	t.forgetIf(func(r record) bool { return m.replaced[r.key] })
	used := space{keys: len(t.byKey), bytes: t.bytes}
	for _, r := range m.added {
		used.add(r)
	}
	makesWay := func(r record) bool {
		if m.promised(r) || !used.exceeds(space{keys: t.limits.Keys, bytes: t.limits.TableBytes}) {
			return false
		}
		used.remove(r)
		return true
	}
	kept := m.added[:0]
	// The backup's keys are dropped first, because repetitions of this cluster's keys may be under way.
	for _, r := range m.added {
		if !makesWay(r) {
			kept = append(kept, r)
		}
	}
	t.forgetIf(makesWay)
	for _, r := range kept {
		t.add(r)
	}
}

// space is what records take of the limits of a table.
type space struct{ keys, bytes int }

func (s *space) exceeds(most space) bool { return s.keys > most.keys || s.bytes > most.bytes }

func (s *space) add(r record) {
	s.keys++
	s.bytes += r.cost()
}

func (s *space) remove(r record) {
	s.keys--
	s.bytes -= r.cost()
}
