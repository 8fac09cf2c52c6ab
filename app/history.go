package app

import (
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// eventOverhead is the memory that an event takes in addition to its key and value, in bytes.
const eventOverhead = 160

// History holds the newest changes of the keys for watchers.
type History struct{ backlog[kv.Change] }

// NewHistory returns an empty History. Its changes may have limit bytes: keys, values and
// eventOverhead.
func NewHistory(limit int) *History { return &History{backlog[kv.Change]{limit: limit}} }

// Publish stores the next applied entry. It is the Observe function of kv.Options. It never blocks.
func (h *History) Publish(c kv.Change) {
	size := 0
	for i := range c.Events {
		size += eventOverhead + len(c.Events[i].Key) + len(c.Events[i].Value)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if uint64(c.Index)+1 == h.floor {
		return // the entry of a restore, whose changes no watcher gets
	}
	h.add(change[kv.Change]{uint64(c.Index), size, c})
}

// Restored records that a snapshot up to index i replaced the state. It is the Restored function of
// kv.Options. The single changes up to i are unknown, so the history starts at i+1. Watchers that
// wait for an earlier index get an error.
func (h *History) Restored(i raft.Index) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restart(uint64(i) + 1)
}

// readCommands is History.read for a watch that shows only commands. Where changes of keys have pushed them out of the
// History, or a snapshot has replaced it, the Store has the newest ones.
func (s *Server) readCommands(from uint64) (batch[kv.Change], error) {
	b, err := s.History.read(from)
	if err == nil {
		return b, nil
	}
	kept := s.Store.Commands(raft.Index(from), batchBytes)
	if from < uint64(kept.Floor) {
		return batch[kv.Change]{}, compacted(from, min(uint64(kept.Floor), failureOf(err).ResumeFrom))
	}
	return batch[kv.Change]{changes: kept.Changes, size: kept.Bytes, next: uint64(kept.Next), changed: always}, nil
}
