package server

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// A renewal that shares its request with a plain read must still pass the Lessor. Otherwise the owner would
// keep a lock that the leader is revoking.
func TestRenewalAmongPlainReadsAsksTheLessor(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var refuse atomic.Bool
		w := startWith(t, 3, func(w *world) {
			w.newLessor = func(*device) Lessor { return &strict{refuse: &refuse} }
		})
		defer w.haltAll()
		follower := w.followers()[0]
		refuse.Store(true)
		readPlain := func() {
			go func() { _ = follower.PlainBarrier(t.Context()) }()
			synctest.Wait()
		}
		for range maxReadRounds { // All further readers share one request.
			readPlain()
		}
		readPlain()
		renewal := w.startRead(follower)
		readPlain()
		if r := <-renewal; !errors.Is(r.err, raft.ErrNoLeader) {
			t.Errorf("a renewal that the Lessor refuses: %v, want ErrNoLeader", r.err)
		}
	})
}

// recordingLessor notes the times that it gets, and revokes nothing.
type recordingLessor struct {
	accepted  atomic.Uint64
	ledBefore atomic.Uint64
}

func (l *recordingLessor) AcceptRead(_ raft.NodeID, now raft.Time) bool {
	l.accepted.Store(uint64(now))
	return true
}

func (l *recordingLessor) Revoke(lead raft.Term, ledBefore, _ raft.Time) []byte {
	if lead != 0 {
		l.ledBefore.Store(uint64(ledBefore))
	}
	return nil
}

func (*recordingLessor) Revoked(raft.Term, error) {}

// A new leader must not count an owner's silence from before the last renewal that its predecessor confirmed.
func TestNewLessorCountsFromAfterTheLastRenewal(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		lessors := map[*device]*recordingLessor{}
		w := startWith(t, 3, func(w *world) { // The devices start at the same moment, so their clocks agree.
			w.newLessor = func(d *device) Lessor {
				lessors[d] = &recordingLessor{}
				return lessors[d]
			}
		})
		defer w.haltAll()
		time.Sleep(time.Minute)
		old := w.leader()
		if err := w.followers()[0].Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.lan.setCut(old.id, true)
		renewed := lessors[old].accepted.Load()
		if from := lessors[w.leader()].ledBefore.Load(); renewed == 0 || from < renewed {
			t.Errorf("the last renewal was at %d ms, and the new leader counts from %d ms", renewed, from)
		}
	})
}
