package app

import (
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// eventOverhead is the memory that an event takes in addition to its key and value, in bytes.
const eventOverhead = 160

// History holds the newest changes of the keys for watchers.
type History struct {
	backlog[kv.Change]
	// gone is the trail of all changes below the floor. The mutex of the backlog guards it.
	gone kv.Trail
}

// NewHistory returns an empty History. Its changes may have limit bytes: keys, values and
// eventOverhead.
func NewHistory(limit int) *History {
	h := &History{}
	h.limit = limit
	h.dropped = h.gone.Note
	return h
}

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
	if uint64(c.Index) != h.next && c.Index > 0 {
		h.gone.Replaced = c.Index - 1 // the backlog starts again, and nothing is known of the entries before
		h.gone.LastCommand = c.Index - 1
	}
	h.add(change[kv.Change]{uint64(c.Index), size, c})
}

// Restored records that a snapshot up to index i replaced the state. It is the Restored function of
// kv.Options. The single changes up to i are unknown, so the history starts at i+1. The trail
// tells which watchers have missed any.
func (h *History) Restored(i raft.Index, trail kv.Trail) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gone = trail
	h.restart(uint64(i) + 1)
}

// gap describes the indexes that the History no longer has, for one watch.
type gap struct {
	// end is the first index that the History has.
	end uint64
	// lastKey and lastCommand are the last indexes before end that may have had such an event for the watch, or 0.
	lastKey, lastCommand uint64
	// replaced is kv.Trail.Replaced.
	replaced uint64
}

// readOrGap returns the changes from an index on, or else the gap in which that index lies.
func (h *History) readOrGap(from uint64, f filter) (batch[kv.Change], *gap) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if from >= h.floor {
		return h.readKept(from), nil
	}
	g := &gap{end: h.floor, lastKey: uint64(h.gone.LastChange(f.keys)), replaced: uint64(h.gone.Replaced)}
	if f.commands {
		g.lastCommand = uint64(h.gone.LastCommand)
	}
	return batch[kv.Change]{}, g
}
