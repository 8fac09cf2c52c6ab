package server

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// steppingLog needs a second for each of the ten steps of a snapshot.
type steppingLog struct {
	steps, whole atomic.Int32
}

func (*steppingLog) Short() bool { return false }

func (l *steppingLog) Save(s raft.Save) error {
	if s.Snapshot != nil {
		l.whole.Add(1)
	}
	return nil
}

func (l *steppingLog) Compact(*raft.Snapshot, raft.Index) (bool, error) {
	<-time.After(time.Second)
	return l.steps.Add(1)%10 == 0, nil
}

func TestSavesOvertakeALargeSnapshot(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		log := &steppingLog{}
		d := newDisk(log, raft.HardState{})
		go d.run()
		defer d.stop()
		save := func(s raft.Save) {
			began := time.Now()
			d.put(s)
			if r := <-d.results; r.seq != s.Seq || time.Since(began) > time.Second {
				t.Errorf("save %d: %+v after %v", s.Seq, r, time.Since(began))
			}
		}
		large := &raft.Snapshot{Data: make([]byte, compactFrom+1)}
		save(raft.Save{Seq: 1, Snapshot: large})
		save(raft.Save{Seq: 2})
		<-time.After(time.Minute)
		if log.steps.Load() != 10 || log.whole.Load() != 0 {
			t.Errorf("%d steps and %d whole snapshots, want 10 and 0", log.steps.Load(), log.whole.Load())
		}
		// A snapshot that replaces the log is a promise, so it is saved whole, and ends the work on an older snapshot.
		// The older snapshot gets only one step, which makes 11 in total.
		save(raft.Save{Seq: 3, Snapshot: large})
		save(raft.Save{Seq: 4, Snapshot: large, Reset: true})
		<-time.After(time.Minute)
		if log.steps.Load() != 11 || log.whole.Load() != 1 {
			t.Errorf("%d steps and %d whole snapshots, want 11 and 1", log.steps.Load(), log.whole.Load())
		}
	})
}
