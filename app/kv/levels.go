package kv

import "github.com/edgeraft/edgeraft/raft"

// The rules in this file are frozen, because the entries of earlier levels must replay with the results that they once had.

// LevelFences is the level of the cluster from which a Store applies fenced commands, and writes snapshots of
// version 2. It equals lock.LevelQueues.
const LevelFences = 5

// LevelBatches is the level of the cluster from which a Store applies a Batch. It equals lock.LevelBatches.
const LevelBatches = 8

// LevelTrail is the level of the cluster from which a Store writes snapshots of version 3. It equals
// lock.LevelSubscriptions.
const LevelTrail = 9

// LockLevel returns the level of the locks beside the Store, or 0 without them.
func (s *Store) LockLevel() int {
	if s.locks == nil {
		return 0
	}
	return s.locks.Level()
}

func (s *Store) knowsFences() bool { return s.LockLevel() >= LevelFences }

func (s *Store) knowsBatches() bool { return s.LockLevel() >= LevelBatches }

func (s *Store) storesTrail() bool { return s.LockLevel() >= LevelTrail }

// recentAfterAdopt has no commands below LevelTrail.
func (s *Store) recentAfterAdopt(at raft.Index) recent {
	if !s.storesTrail() {
		return recent{floor: at + 1}
	}
	return s.recent
}

// noteInTrail keeps nothing that a snapshot of version 2 would lose, so that all devices reach LevelTrail with the same
// Trail. A new cluster skips those levels, and has its Trail from the first entry on.
func (s *Store) noteInTrail(c Change) {
	s.trail.Note(c)
	if s.knowsFences() && !s.storesTrail() {
		s.trail = Trail{Replaced: c.Index, LastCommand: s.trail.LastCommand}
	}
}
