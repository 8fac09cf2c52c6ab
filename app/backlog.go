package app

import (
	"cmp"
	"net/http"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/app/api"
)

// Limits of one read of a backlog. They bound the dropped changes that a watcher still holds while
// its write is blocked.
const (
	batchBytes   = partBytes // a read returns at least one change
	batchChanges = 256
)

// backlog keeps the newest changes for watchers, and drops the oldest ones beyond its limit. A
// watcher is only an index to read from, so a slow watcher uses no memory here. All methods may be
// called from any goroutine, unless their comment says that the caller holds mu.
type backlog[T any] struct {
	limit int // the largest size of all changes together, in bytes
	// dropped is called under mu with each change that makes way for newer ones. It may be nil.
	dropped func(T)

	mu      sync.Mutex
	changes []change[T] // sorted by index
	size    int
	floor   uint64        // the backlog is complete from this index on
	next    uint64        // the newest index plus 1; 0 before the first change
	changed chan struct{} // closed by the next change; nil while no watcher waits
}

type change[T any] struct {
	index uint64
	size  int // in bytes; 0: the index has nothing for watchers
	value T
}

// batch is the result of one read.
type batch[T any] struct {
	changes []T
	size    int
	next    uint64          // the index to read next
	changed <-chan struct{} // closed when there may be more
}

// always is a closed channel.
var always = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// add stores a change. After a gap in the indexes the backlog starts again, because watchers must
// not miss the changes of the gap. The caller holds mu.
func (b *backlog[T]) add(c change[T]) {
	if c.index != b.next {
		b.restart(c.index)
	}
	b.next = c.index + 1
	if c.size == 0 {
		b.wake() // for watchers that report their progress
		return
	}
	b.changes = append(b.changes, c)
	b.size += c.size
	// The newest change stays regardless of its size, because live watchers are about to read it.
	for b.size > b.limit && len(b.changes) > 1 {
		b.floor = b.changes[0].index + 1
		b.size -= b.changes[0].size
		if b.dropped != nil {
			b.dropped(b.changes[0].value)
		}
		b.changes[0] = change[T]{} // frees the memory of its value
		b.changes = b.changes[1:]
	}
	b.wake()
}

// restart drops all changes. The next change has the index at. The caller holds mu.
func (b *backlog[T]) restart(at uint64) {
	b.changes, b.size, b.floor, b.next = nil, 0, at, at
	b.wake()
}

// wake wakes the waiting watchers. The caller holds mu.
func (b *backlog[T]) wake() {
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}

// Changed returns a channel that is closed by the next change.
func (b *backlog[T]) Changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.wait()
}

// wait is Changed for a caller that holds mu.
func (b *backlog[T]) wait() <-chan struct{} {
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.changed
}

// newest returns the newest index, and 0 before the first change.
func (b *backlog[T]) newest() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.next, 1) - 1
}

// read returns changes from an index on, in order. The error is a *failure.
func (b *backlog[T]) read(from uint64) (batch[T], error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if from < b.floor {
		return batch[T]{}, compacted(b.floor, "the events from number %d on are no longer kept, because the reader was away or too slow; those from number %d on are", from, b.floor)
	}
	return b.readKept(from), nil
}

// readKept is read for an index that is not below the floor. The caller holds mu.
func (b *backlog[T]) readKept(from uint64) batch[T] {
	i, _ := slices.BinarySearchFunc(b.changes, from, func(c change[T], from uint64) int { return cmp.Compare(c.index, from) })
	if i == len(b.changes) {
		// The indexes up to next have nothing for watchers, so the watcher can skip them.
		return batch[T]{next: max(from, b.next), changed: b.wait()}
	}
	out := batch[T]{changed: always}
	for _, c := range b.changes[i:] {
		if len(out.changes) > 0 && out.size+c.size > batchBytes || len(out.changes) == batchChanges {
			break
		}
		out.changes, out.size, out.next = append(out.changes, c.value), out.size+c.size, c.index+1
	}
	return out
}

func compacted(resumeFrom uint64, format string, args ...any) *failure {
	f := fail(http.StatusGone, api.CodeCompacted, format, args...)
	f.ResumeFrom = resumeFrom
	return f
}
