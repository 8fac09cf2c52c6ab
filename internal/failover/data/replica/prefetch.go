package replica

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/memory"
)

// prefetchFor keeps a card that hangs from holding up a move. A slow one reads 6 GB in that time.
const prefetchFor = 5 * time.Minute

// prefetch is the first step of a planned move. The last version reads each database whole while the service is down,
// which is quick only from the page cache.
type prefetch struct {
	ctx   context.Context // ends with the reading
	lapse *time.Timer     // gives up the reading when the move is no longer asked for
}

// prefetched begins or continues that step, and reports whether it is over.
func (t *tenure) prefetched() bool {
	paths := t.source.Followed()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.prefetch.lapse != nil && t.prefetch.lapse.Reset(askedAgain) {
		return t.prefetch.ctx.Err() != nil
	}
	if len(paths) == 0 || t.ctx.Err() != nil {
		return true
	}
	ctx, end := context.WithTimeout(t.ctx, prefetchFor)
	t.prefetch = prefetch{ctx: ctx, lapse: time.AfterFunc(askedAgain, end)}
	t.tasks.Go(func() {
		defer end()
		// With more, the end of a file would push its beginning out of the cache.
		t.source.Prefetch(ctx, paths, int64(memory.Available()/4*3))
	})
	return false
}
