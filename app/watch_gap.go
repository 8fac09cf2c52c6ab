package app

import (
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// outrunShownFor is how long the status tells of a watch that was outrun.
const outrunShownFor = time.Minute

// readChanges returns the next changes. Where the History lacks them, the watch goes on if it has missed no change of a
// key, and the Store still has its commands.
func (w *keyWatcher) readChanges() (batch[kv.Change], error) {
	for {
		b, g := w.server.History.readOrGap(w.next, w.filter)
		if g == nil {
			return b, nil
		}
		if w.start.commands > 0 && g.lastKey == w.start.next {
			g.lastKey = 0 // a reader that is within the commands of an index has had its keys
		}
		kept := kv.Commands{Next: raft.Index(g.end)}
		if w.next <= g.lastCommand {
			kept = w.server.Store.Commands(raft.Index(w.next), raft.Index(g.end), batchBytes)
		}
		wholeFrom := max(g.lastKey+1, min(uint64(kept.Floor), g.lastCommand+1))
		if w.next >= wholeFrom {
			return batch[kv.Change]{changes: kept.Changes, size: kept.Bytes, next: uint64(kept.Next), changed: always}, nil
		}
		if !w.fromOldest {
			return batch[kv.Change]{}, w.missed(g, wholeFrom, w.next < uint64(kept.Floor))
		}
		w.next = wholeFrom
	}
}

// missed returns the error of a watch that lacks events before the index wholeFrom.
func (w *keyWatcher) missed(g *gap, wholeFrom uint64, lacksCommands bool) error {
	why := "the reader was away or too slow"
	if lacksCommands || w.next > g.replaced {
		w.server.outrun.note()
	} else {
		why = "a restore or an upgrade has replaced them"
	}
	if lacksCommands {
		return compacted(wholeFrom, "commands from index %d on are no longer kept, because %s; the watch is whole from index %d on; for commands that must arrive, use edgeraft queue subscribe",
			w.next, why, wholeFrom)
	}
	f := compacted(wholeFrom, "changes of keys from index %d on are no longer kept, because %s; the watch is whole from index %d on; read the present keys anew with --current (current=true)",
		w.next, why, wholeFrom)
	if w.filter.commands {
		f.Message += "; all commands are still there, so to get those, resume with --commands (commands=true)"
	}
	return f
}

// outrunWatches counts the watches that have ended because their events were gone. Their producers notice nothing.
type outrunWatches struct {
	mu    sync.Mutex
	count uint64
	last  time.Time
}

func (o *outrunWatches) note() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.count++
	o.last = time.Now()
}

// WatchesOutrun returns how many watches have missed events since the start, and whether one has done so lately.
func (s *Server) WatchesOutrun() (count uint64, lately bool) {
	s.outrun.mu.Lock()
	defer s.outrun.mu.Unlock()
	return s.outrun.count, time.Since(s.outrun.last) < outrunShownFor
}
