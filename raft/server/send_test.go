package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
)

// The transport of these tests fulfils the contract of all transports.
func TestContractOfTheLAN(t *testing.T) {
	rafttest.CheckComms(t, func(t *testing.T, n int) (all []rafttest.Comms, ids []raft.NodeID) {
		l := &lan{inbox: map[raft.NodeID]chan raft.Message{}, cut: map[raft.NodeID]bool{}}
		for i := range n {
			ids = append(ids, testID(i))
			all = append(all, l.port(testID(i)))
		}
		return all, ids
	})
}

// A follower that gets a report about a dead leader replaces it sooner. While
// the leader is heard, the same report has no effect.
func TestLeaderSuspected(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		old := w.leader()
		term := w.status(old).Term
		for range 100 {
			for _, d := range w.devices {
				if err := d.LeaderSuspected(t.Context(), old.id); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(testTick)
		}
		if st := w.status(old); st.Role != raft.Leader || st.Term != term {
			t.Fatalf("after hints that were not true %s is %v in term %d, was leader in term %d", old.id, st.Role, st.Term, term)
		}
		<-time.After(10 * 30 * testTick) // after this time, earlier false reports no longer count
		others := w.followers()
		w.lan.setCut(old.id, true)
		<-time.After(2 * time.Millisecond) // until messages on the network have arrived
		for _, d := range others {
			if err := d.LeaderSuspected(t.Context(), old.id); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		w.eventually("another leads", func() bool {
			return w.status(others[0]).Role == raft.Leader || w.status(others[1]).Role == raft.Leader
		})
		if took, least := time.Since(began), 30*testTick; took >= least {
			t.Errorf("it took %v, no less than the election timeout of %v", took, least)
		}
		w.haltAll()
	})
}

// A false report that wakes a sleeping follower must not cost the leader its
// office. The sleep of the follower does not count as silence of the leader.
func TestFalseReportToASleepingFollower(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		lead := w.leader()
		term := w.status(lead).Term
		for slept := range 12 {
			<-time.After(20*30*testTick + time.Duration(slept)*testTick) // after this time, an earlier report no longer counts
			for _, d := range w.followers() {
				if err := d.LeaderSuspected(t.Context(), lead.id); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(30 * testTick)
			if st := w.status(lead); st.Role != raft.Leader || st.Term != term {
				t.Fatalf("after %d ticks of sleep, the leader of term %d is %v in term %d", slept, term, st.Role, st.Term)
			}
		}
		w.haltAll()
	})
}
