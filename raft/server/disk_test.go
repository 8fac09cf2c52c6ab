package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// written is the result of a series of saves.
type written struct {
	writes  int
	slowest time.Duration // longest time from put to durable
}

// handIn passes n saves to a disk, with a pause between them. With a pause below
// 0, each save waits until the previous one is durable.
func handIn(t *testing.T, sync, pause time.Duration, n int) written {
	c := &card{delay: sync}
	d := newDisk(c, raft.HardState{})
	go d.run()
	at := make(map[uint64]time.Time)
	var out written
	durable := uint64(0)
	done := func(r result) {
		for seq := durable + 1; seq <= r.seq; seq++ {
			out.slowest = max(out.slowest, time.Since(at[seq]))
		}
		durable = r.seq
	}
	for i := range n {
		s := raft.Save{Seq: uint64(i + 1), State: raft.HardState{Term: 1}, First: 1}
		s.Entries = []raft.Entry{{Index: raft.Index(i + 1), Term: 1, Kind: raft.EntryCommand}}
		at[s.Seq] = time.Now()
		d.put(s)
		for wait := time.After(max(pause, 0)); pause < 0 && durable < s.Seq || pause >= 0 && wait != nil; {
			select {
			case r := <-d.results:
				done(r)
			case <-wait:
				wait = nil
			}
		}
	}
	for durable < uint64(n) {
		done(<-d.results)
	}
	d.stop()
	if len(c.stored.Entries) != n {
		t.Errorf("%d of %d entries are stored", len(c.stored.Entries), n)
	}
	out.writes = c.saves
	return out
}

// TestSavesShareWrites: saves that arrive during a write are merged into the next one.
func TestSavesShareWrites(t *testing.T) {
	const sync = 20 * time.Millisecond
	for name, c := range map[string]struct {
		pause   time.Duration
		least   int // writes for 100 saves
		most    int
		slowest time.Duration
	}{
		"seldom":           {50 * time.Millisecond, 100, 100, sync},
		"often":            {5 * time.Millisecond, 24, 27, 2 * sync},
		"one client alone": {-1, 100, 100, sync},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			got := handIn(t, sync, c.pause, 100)
			if got.writes < c.least || got.writes > c.most || got.slowest > c.slowest {
				t.Errorf("%s: %+v, want %d to %d writes, and %v", name, got, c.least, c.most, c.slowest)
			}
		})
	}
}
