package kv

import (
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// agentKeys is the beginning of the keys of the agents. The expiring ones store the jobs that have run
// lately, and whether new devices may join. In a backup they are out of date.
const agentKeys = "edgeraft/"

// agentBytes is the room for the keys of the agents in a full state. Without it, jobs of `edgeraft once`
// would run on no device, also one that removes old keys, and no device could join.
const agentBytes = 64 << 10

// Adopt replaces the state by the state of a Snapshot from another time or another cluster. The
// whole replacement is one change, made by entry e (package envelope):
//
//   - The index of every key becomes e.Index. The index in the snapshot belongs to the past or to
//     another log. An old compare-and-set could still succeed with it.
//   - A key with a TTL keeps the time that was left at taken, the cluster time of the snapshot. A
//     key without time left expires with the next entry.
//   - The expiring keys of the agents (agentKeys) stay as they are. So do ephemeral keys, like their locks.
//   - Watchers are notified as after Restore, without the single changes.
//   - The recent commands stay, because they belong to this log, and a restore undoes none of them.
//
// An error is ErrBadSnapshot and leaves the state unchanged. The new state shares memory with data.
func (s *Store) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	fresh := New(Options{})
	if err := fresh.decode(data); err != nil {
		return err
	}
	for key := range fresh.transientKeys() {
		fresh.remove(key)
	}
	if fresh.bytes > MaxStateBytes+agentBytes && fresh.bytes > s.bytes {
		return fmt.Errorf("%w: it is larger than a state may be", ErrBadSnapshot)
	}
	fresh.deadlines = deadlines{}
	for key, it := range fresh.items {
		it.index = e.Index
		if it.deadline != 0 {
			left := TTL(min(max(it.deadline, taken)-taken, raft.Time(MaxTTL)))
			it.deadline = max(deadlineOf(e.Time, left), e.Time, 1)
		}
		fresh.items[key] = it
		fresh.deadlines.insert(it.deadline, key)
	}
	for key, it := range s.transientKeys() {
		fresh.set(key, it)
	}
	fresh.applied = e.Index
	fresh.recent = s.recentAfterAdopt(e.Index)
	fresh.trail = Trail{Replaced: e.Index, LastCommand: fresh.recent.last()}
	s.replace(fresh)
	return nil
}

// transientKeys returns the ephemeral keys, and those of the agents that have a TTL.
func (s *Store) transientKeys() map[string]item {
	found := map[string]item{}
	for key, it := range s.items {
		if it.lock != 0 || (it.deadline != 0 && strings.HasPrefix(key, agentKeys)) {
			found[key] = it
		}
	}
	return found
}
