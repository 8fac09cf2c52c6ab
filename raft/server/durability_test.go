package server

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// An election stores the term and the vote of a save whose entries do not fit. Those entries still count for nothing.
func TestStoredVoteAcknowledgesNoEntries(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		old := w.leader()
		full := w.followers()
		for _, d := range full {
			w.mustPropose(d, "stored")
		}
		time.Sleep(time.Second) // All cards finish their writes.
		stored := w.status(old).Last
		for _, d := range full {
			d.card.setFull(true)
		}
		if _, err := w.propose(old, "unstored", time.Second); !errors.Is(err, raft.ErrOutcomeUnknown) {
			t.Fatalf("a command that only the leader can store: %v, want ErrOutcomeUnknown", err)
		}
		w.lan.setCut(old.id, true)
		next := w.leader()
		time.Sleep(time.Second) // Both devices store the new term.
		for _, d := range full {
			if acknowledged := w.status(d).Stable; acknowledged != stored {
				t.Errorf("device %s acknowledges %d entries, but its card has %d", d.id, acknowledged, stored)
			}
		}
		for _, d := range full {
			d.card.setFull(false)
		}
		w.eventually("the command is committed once there is room", func() bool { return slices.Contains(next.app.all(), "unstored") })
	})
}

// A voter may learn of a term before a candidate asks for its vote. The election then waits for the vote alone.
func TestFullDiskStoresAVoteInAKnownTerm(t *testing.T) {
	state := raft.HardState{Term: 2}
	c := &card{full: true, stored: raft.Stored{State: state}}
	d := newDisk(c, state)
	voted := raft.HardState{Term: 2, Vote: testID(1)}
	d.put(raft.Save{Seq: 1, State: voted, Entries: []raft.Entry{{Index: 1, Term: 1}}, First: 1})
	if r, _ := d.write(); r != (result{state: 1, short: true}) || c.stored.State != voted {
		t.Errorf("reported %+v and stored %+v, want the vote alone", r, c.stored.State)
	}
}

// A Log may delete the entries before Save.First, and until the last step no stored snapshot replaces them.
func TestSavesKeepTheLogDuringACompaction(t *testing.T) {
	log := &firstRecorder{}
	d := newDisk(log, raft.HardState{})
	large := &raft.Snapshot{Index: 9, Data: make([]byte, compactFrom+1)}
	for _, s := range []raft.Save{{Seq: 1, Snapshot: large, First: 10}, {Seq: 2, First: 10}} {
		d.put(s)
		if r, _ := d.write(); r.seq != s.Seq || log.first > 1 {
			t.Errorf("save %d reported %+v, and gave up the entries before %d", s.Seq, r, log.first)
		}
	}
}

// firstRecorder is a Compactor that notes the First of the last save.
type firstRecorder struct {
	steppingLog
	first raft.Index
}

func (l *firstRecorder) Save(s raft.Save) error {
	l.first = s.First
	return nil
}

// The leader cannot demote a volatile voter while the other durable voter is away. It must not rely on the volatile
// voter either.
func TestVolatileVoterCommitsNothing(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		leader := w.leader()
		away := w.followers()[0]
		volatile := w.followers()[1]
		w.lan.setCut(away.id, true)
		time.Sleep(time.Minute) // The leader notices the absence.
		w.halt(volatile)
		volatile.volatile = true
		w.boot(volatile, nil)
		if _, err := w.propose(leader, "on one card", 10*time.Second); !errors.Is(err, raft.ErrOutcomeUnknown) {
			t.Errorf("a command that is durable on one device of three: %v, want ErrOutcomeUnknown", err)
		}
		w.lan.setCut(away.id, false)
		w.mustPropose(leader, "on two cards")
	})
}
