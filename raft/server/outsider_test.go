package server

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// A device with the invitation that is no member cannot depose the leader, become the leader or
// remove a member.
func TestOutsidersChangeNothing(t *testing.T) {
	for _, n := range []int{1, 3} {
		testOutsiders(t, n)
	}
}

func testOutsiders(t *testing.T, n int) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, n)
		<-time.After(time.Minute)
		outsider := w.lan.port(testID(7))
		before := w.status(w.leader())
		later := before.Term + 3
		for _, body := range []raft.Body{
			raft.AppendRequest{PrevIndex: before.Last, PrevTerm: before.LastTerm, Entries: []raft.Entry{
				{Index: before.Last + 1, Term: later, Kind: raft.EntryCommand, Data: []byte("forged")},
			}, Commit: before.Last + 1},
			raft.AppendResponse{}, raft.VoteRequest{LastIndex: 1 << 20, LastTerm: later, Transfer: true}, raft.PreVoteResponse{}, raft.TimeoutNow{},
			raft.SnapshotRequest{}, raft.ReadResponse{}, raft.TransferRequest{}, raft.Removed{Index: 1 << 20, Term: later},
		} {
			for _, d := range w.devices {
				outsider.Send(raft.Message{Cluster: before.Cluster, From: testID(7), To: d.id, Term: later, Body: body})
			}
			<-time.After(time.Second)
			for _, d := range w.devices {
				if st := w.status(d); st.Term != before.Term || st.Leader != before.Leader || st.Last != before.Last || st.Removed {
					t.Fatalf("after %T of a device that is no member: %+v", body, st.Status)
				}
			}
		}
		w.mustPropose(w.devices[0], "it works on")
		w.haltAll()
	})
}

// A device was off while all other members were replaced. It follows the present leader after some
// time without a leader, or at once if a member that it knows names that leader.
func TestUnknownLeader(t *testing.T) {
	for _, named := range []bool{false, true} {
		testenv.Bubble(t, func(t *testing.T) {
			w := start(t, 3)
			d, l := w.followers()[0], w.leader()
			st := w.status(d)
			for _, other := range w.devices {
				if other != d {
					w.lan.setCut(other.id, true)
				}
			}
			stranger := w.lan.port(testID(7))
			if named {
				d.do(t.Context(), func() {
					d.receive(raft.Message{Cluster: st.Cluster, From: l.id, To: d.id, Body: raft.JoinAnswer{Leader: testID(7)}})
				})
			}
			began := time.Now()
			w.eventually("it follows the stranger", func() bool {
				stranger.Send(raft.Message{Cluster: st.Cluster, From: testID(7), To: d.id, Term: st.Term + 50, Body: raft.AppendRequest{PrevIndex: st.Last, PrevTerm: st.LastTerm}})
				return w.status(d).Leader == testID(7)
			})
			wait := leaderlessFor * time.Duration(d.cfg.Core.ElectionTicks) * testTick
			if took := time.Since(began); named != (took < wait/2) || took > 2*wait {
				t.Errorf("named %v: it follows an unknown leader after %v", named, took)
			}
			for _, other := range w.devices {
				w.lan.setCut(other.id, false)
			}
			w.haltAll()
		})
	}
}
