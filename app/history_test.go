package app

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// publish makes one change at index with the given number of commands. Each command has its index
// and position as its value.
func publish(h *History, index raft.Index, commands int) {
	c := kv.Change{Index: index, Term: 1}
	for i := range commands {
		c.Events = append(c.Events, kv.Event{Kind: kv.EventCommand, Value: fmt.Appendf(nil, "%d.%d", index, i)})
	}
	h.Publish(c)
}

// resumeFrom returns the index in the error of a read, or 0.
func resumeFrom(err error) uint64 {
	var f *failure
	if errors.As(err, &f) {
		return f.ResumeFrom
	}
	return 0
}

func TestHistoryReads(t *testing.T) {
	h := NewHistory(4 * (eventOverhead + 3))
	steps := []struct {
		publish raft.Index // 0: none
		events  int
		from    uint64
		want    string // the indexes read
		next    uint64
		waits   bool
		resume  uint64 // the ResumeFrom of the error
	}{
		{from: 1, next: 1, waits: true},
		{publish: 1, events: 1, from: 1, want: "[1]", next: 2},
		{publish: 2, events: 0, from: 2, next: 3, waits: true},
		{publish: 3, events: 2, from: 1, want: "[1 3]", next: 4},
		{from: 3, want: "[3]", next: 4},
		{from: 9, next: 9, waits: true},
		{publish: 4, events: 1, from: 2, want: "[3 4]", next: 5},
		{publish: 5, events: 1, from: 1, resume: 2}, // five events: the first is dropped
		{from: 2, want: "[3 4 5]", next: 6},
		{publish: 6, events: 1, from: 3, resume: 4}, // both events of index 3 are dropped
		{from: 4, want: "[4 5 6]", next: 7},
		{publish: 7, events: 9, from: 7, want: "[7]", next: 8}, // the newest change stays regardless of its size
		{from: 6, resume: 7},
		{publish: 20, events: 0, from: 8, resume: 20}, // a gap
		{from: 20, next: 21, waits: true},
		{publish: 21, events: 1, from: 20, want: "[21]", next: 22},
	}
	for i, s := range steps {
		if s.publish > 0 {
			publish(h, s.publish, s.events)
		}
		b, err := h.read(s.from)
		var indexes []raft.Index
		for _, c := range b.changes {
			indexes = append(indexes, c.Index)
		}
		if resumeFrom(err) != s.resume {
			t.Errorf("step %d: %v", i, err)
		}
		got := ""
		if b.changes != nil {
			got = fmt.Sprint(indexes)
		}
		if waits := err == nil && b.changed != always; got != s.want || b.next != s.next || waits != s.waits {
			t.Errorf("step %d: %q, next %d, waits %v", i, got, b.next, waits)
		}
	}
}

func TestHistoryIsBoundedInBytes(t *testing.T) {
	const limit = 10_000
	h := NewHistory(limit)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range raft.Index(5000) {
		h.Publish(kv.Change{Index: i + 1, Events: []kv.Event{{Kind: kv.EventPut, Key: "k", Value: make([]byte, rng.IntN(2000))}}})
		size := 0
		for _, c := range h.changes {
			size += c.size
		}
		if size != h.size || size > limit || cap(h.changes) > 4*limit/eventOverhead {
			t.Fatalf("index %d: %d bytes, counted %d; %d slots", i+1, size, h.size, cap(h.changes))
		}
	}
}

func TestHistoryBatchesAreBounded(t *testing.T) {
	h := NewHistory(historyBytes)
	for i := range raft.Index(1000) {
		publish(h, i+1, 1)
	}
	for i := range raft.Index(100) {
		h.Publish(kv.Change{Index: 1001 + i, Events: []kv.Event{{Kind: kv.EventPut, Value: make([]byte, batchBytes/2)}}})
	}
	from := uint64(1)
	for from <= 1100 {
		b, err := h.read(from)
		if err != nil {
			from = resumeFrom(err)
			continue
		}
		if n := len(b.changes); n == 0 || n > batchChanges || b.size > batchBytes && n > 1 || b.next <= from {
			t.Fatalf("from %d: %d changes of %d bytes, next %d", from, n, b.size, b.next)
		}
		from = b.next
	}
}

func BenchmarkPublish(b *testing.B) {
	for _, watchers := range []int{0, 1, 64} {
		b.Run(fmt.Sprint(watchers, " watchers"), func(b *testing.B) {
			h := NewHistory(historyBytes)
			done := make(chan struct{})
			var wg sync.WaitGroup
			for range watchers {
				wg.Go(func() {
					from := uint64(1)
					for {
						b, err := h.read(from)
						if from = b.next; err != nil {
							from = resumeFrom(err)
							continue
						}
						select {
						case <-b.changed:
						case <-done:
							return
						}
					}
				})
			}
			events := []kv.Event{{Kind: kv.EventCommand, Value: []byte("21.5")}}
			b.ReportAllocs()
			i := raft.Index(0)
			for b.Loop() {
				i++
				h.Publish(kv.Change{Index: i, Term: 1, Events: events})
			}
			close(done)
			wg.Wait()
		})
	}
}

// After a restore the history starts behind the restored index. A watcher that waits for an earlier
// index is woken at once.
func TestHistoryAfterARestore(t *testing.T) {
	h := NewHistory(historyBytes)
	publish(h, 1, 1)
	waiting, err := h.read(2)
	if err != nil {
		t.Fatal(err)
	}
	h.Restored(50, kv.Trail{Replaced: 50})
	select {
	case <-waiting.changed:
	default:
		t.Error("a waiting watcher was not woken")
	}
	for _, from := range []uint64{1, 2, 50} {
		if _, err := h.read(from); resumeFrom(err) != 51 {
			t.Errorf("from %d: %v, want compacted, to resume from 51", from, err)
		}
	}
	publish(h, 51, 1)
	if b, err := h.read(51); err != nil || len(b.changes) != 1 || b.next != 52 {
		t.Errorf("from 51: %+v, %v", b, err)
	}
}
