package boltlog

import (
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

func largeSnapshot(r *rand.Rand, index raft.Index, size int) *raft.Snapshot {
	s := randomSnapshot(r, index, 1)
	s.Data = make([]byte, size)
	for i := range s.Data {
		s.Data[i] = byte(r.Uint32())
	}
	s.Sum = crc32.Checksum(s.Data, crc32.MakeTable(crc32.Castagnoli))
	return s
}

// Saves run between the steps. After each step the file has a whole snapshot and all
// entries after it, also if the work is abandoned for a newer snapshot or a restart.
func TestCompactInSmallSteps(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 6))
	dir := t.TempDir()
	l, _ := open(t, dir)
	last := raft.Index(0)
	add := func() {
		save(t, l, raft.Save{State: raft.HardState{Term: 1, Commit: last + 3}, Entries: commands(1, last+1, last+3)})
		last += 3
	}
	read := func() *content {
		c, _, err := readContent(l.file, l.disk.size, identityFile{})
		if err != nil || c.lastEntry() != last {
			t.Fatalf("the log ends at %d, want %d: %v", c.lastEntry(), last, err)
		}
		return c
	}
	for round, steps := range []int{100, 5, 100, 6, 100, 9, 100} {
		add()
		s := largeSnapshot(r, last, 300*pieceSize+round/2)
		done := false
		for step := 0; step < steps && !done; step++ {
			before := l.Stats().Start.Bytes
			var err error
			if done, err = l.Compact(s, s.Index-1); err != nil {
				t.Fatal(err)
			}
			if n := l.Stats().Start.Bytes - before; int(n) > 3*home.RingSize {
				t.Errorf("round %d: step %d wrote %d bytes", round, step, n)
			}
			read()
			add()
		}
		if round == 3 {
			mustClose(t, l)
			l, _ = open(t, dir)
		}
		if c := read(); steps == 100 && (!reflect.DeepEqual(c.stored.Snapshot, s) || c.ring.First != s.Index-1 || c.staging.garbage) {
			t.Fatalf("round %d: done %v, first entry %d, %+v", round, done, c.ring.First, c.staging)
		}
	}
	if err := wire.DecodeStored(read().state[string(keyRingState)], format, new(ringState)); !errors.Is(err, wire.ErrVersion) {
		t.Errorf("a release without staging would not refuse the file: %v", err)
	}
	save(t, l, raft.Save{State: l.state, Snapshot: largeSnapshot(r, last, 10), First: last})
	if c := read(); c.staging != (staging{}) {
		t.Errorf("a small snapshot leaves %+v", c.staging)
	}
}
