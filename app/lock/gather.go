package lock

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

// gatherFor is how long a renewal waits for those of other locks. The wrappers of a device ask at the
// same instants (package tick), so it only has to cover their scheduling.
const gatherFor = 10 * time.Millisecond

// sharedRead is one linearizable read for several renewals. A renewal can join it only before it starts.
// So it starts after each of their questions, which is all that the argument for locks needs.
type sharedRead struct {
	done      chan struct{}
	confirmed bool // valid after done
}

// readTogether is Node.Barrier, shared with the calls that come within gatherFor.
func (a *Agent) readTogether(ctx context.Context) error {
	read, first := a.joinRead()
	if first {
		return a.runRead(ctx, read)
	}
	select {
	case <-read.done:
		if read.confirmed {
			return nil
		}
	case <-ctx.Done():
	}
	return a.node.Barrier(ctx) // the first caller may only have had less time
}

func (a *Agent) joinRead() (read *sharedRead, first bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	first = a.gathering == nil
	if first {
		a.gathering = &sharedRead{done: make(chan struct{})}
	}
	return a.gathering, first
}

func (a *Agent) runRead(ctx context.Context, read *sharedRead) error {
	defer close(read.done)
	clock.Sleep(ctx, gatherFor)
	a.mu.Lock()
	a.gathering = nil
	a.mu.Unlock()
	err := a.node.Barrier(ctx)
	read.confirmed = err == nil
	return err
}

// renewsWithOthers reports whether wrappers have asked before for this token and for another one. A
// first renewal waits for nothing, because the start of a program depends on it.
func (h *Holder) renewsWithOthers(token raft.Index) bool {
	if !h.claims[token].isRenewed() {
		return false
	}
	for other, c := range h.claims {
		if other != token && c.isRenewed() {
			return true
		}
	}
	return false
}

func (c claim) isRenewed() bool { return c.local && !c.gone }
