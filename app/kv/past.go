package kv

import (
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/edgeraft/edgeraft/raft"
)

// MaxPastBytes bounds the old versions of keys that a Store keeps for its cursors. It holds a whole state, so no
// change of keys ends a Cursor that is alone. Beyond it, the cursors that need the oldest versions are lost.
const MaxPastBytes = MaxStateBytes + agentBytes

// past has the versions of keys that were replaced before a Cursor had read them. All cursors share them. It is
// no part of the replicated state.
type past struct {
	cursors  []*Cursor
	versions []*version            // oldest first
	byKey    map[string][]*version // oldest first
	order    order                 // the keys of byKey
	bytes    int
}

// version is a key as it was from item.index on and before until.
type version struct {
	item
	key   string
	until raft.Index
}

func (v *version) validAt(i raft.Index) bool { return v.index <= i && i < v.until }

func (p *past) isNeeded(v *version) bool {
	return slices.ContainsFunc(p.cursors, func(c *Cursor) bool { return c.needs(v) })
}

// keep stores a version that has just been replaced, if a Cursor needs it.
func (p *past) keep(replaced version) {
	if !p.isNeeded(&replaced) {
		return
	}
	// Dropping two for each new one shrinks the past without a long pause in Apply.
	for range 2 {
		if len(p.versions) > 0 && !p.isNeeded(p.versions[0]) {
			p.dropOldest()
		}
	}
	for p.bytes+replaced.cost(replaced.key) > MaxPastBytes {
		p.dropOldest()
	}
	if p.byKey == nil {
		p.byKey = map[string][]*version{}
	}
	v := replaced
	v.value = slices.Clone(v.value) // it may be a small part of a large snapshot
	p.versions = append(p.versions, &v)
	p.byKey[v.key] = append(p.byKey[v.key], &v)
	p.order.insert(v.key)
	p.bytes += v.cost(v.key)
}

func (p *past) dropOldest() {
	v := p.versions[0]
	for _, c := range p.cursors {
		if c.needs(v) {
			c.lose()
		}
	}
	p.bytes -= v.cost(v.key)
	p.versions = withoutFirst(p.versions)
	p.byKey[v.key] = withoutFirst(p.byKey[v.key])
	if len(p.byKey[v.key]) == 0 {
		delete(p.byKey, v.key)
		p.order.remove(v.key)
	}
}

func withoutFirst(versions []*version) []*version {
	versions[0] = nil // frees its memory
	return versions[1:]
}

// forget loses all cursors.
func (p *past) forget() {
	for _, c := range p.cursors {
		c.lose()
	}
	*p = past{}
}

// newest is the index that stands for the present state.
const newest = raft.Index(math.MaxUint64)

// itemAt returns a key as it is at the index newest, or at that of a Cursor that has not passed it. The caller
// holds mu.
func (s *Store) itemAt(at raft.Index, key string) (it item, existed bool) {
	if it, there := s.items[key]; there && it.index <= at {
		return it, true
	}
	versions := s.past.byKey[key]
	i := sort.Search(len(versions), func(i int) bool { return at < versions[i].until })
	if i == len(versions) {
		return item{}, false
	}
	return versions[i].item, versions[i].validAt(at)
}

// itemsAt is itemAt for a Selection, in order of bytes. The caller holds mu.
func (s *Store) itemsAt(at raft.Index, keys Selection) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		for _, span := range keys.spans {
			for key := range s.order.unionFrom(&s.past.order, span.start) {
				if key >= span.end {
					break
				}
				it, existed := s.itemAt(at, key)
				if !existed || !Matches(key, keys.prefix) {
					continue
				}
				if !yield(it.exported(key)) {
					return
				}
			}
		}
	}
}
