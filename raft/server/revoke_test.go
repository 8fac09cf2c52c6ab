package server

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// strict is a Lessor that refuses all reads while refuse is set. It revokes one
// lease in each term.
type strict struct {
	refuse  *atomic.Bool
	revoked []raft.Term
	ended   atomic.Int64
}

func (l *strict) AcceptRead(raft.NodeID, raft.Time) bool { return !l.refuse.Load() }

func (l *strict) Revoke(lead raft.Term, _, _ raft.Time) []byte {
	if lead == 0 || slices.Contains(l.revoked, lead) {
		return nil
	}
	l.revoked = append(l.revoked, lead)
	return []byte("revoked")
}

func (l *strict) Revoked(_ raft.Term, err error) {
	if err == nil {
		l.ended.Add(1)
	}
}

func TestLessor(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var refuse atomic.Bool
		lessors := map[raft.NodeID]*strict{}
		w := startWith(t, 3, func(w *world) {
			w.newLessor = func(d *device) Lessor {
				lessors[d.id] = &strict{refuse: &refuse}
				return lessors[d.id]
			}
		})
		defer w.haltAll()
		leader, follower := w.leader(), w.followers()[0]
		w.eventually("the revocation of the leader's Lessor is applied on all devices, and the Lessor is told", func() bool {
			return slices.Contains(follower.app.all(), "revoked") && lessors[leader.id].ended.Load() == 1
		})
		refuse.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := follower.Barrier(ctx); err == nil {
			t.Error("a read that the Lessor does not accept is answered")
		}
		if err := leader.Barrier(t.Context()); err != nil {
			t.Errorf("a read of the leader itself: %v", err)
		}
		refuse.Store(false)
		if err := follower.Barrier(t.Context()); err != nil {
			t.Errorf("after that: %v", err)
		}
	})
}
