package raft

import "testing"

func TestReadIsPlainOnlyWhileNoRenewalWaits(t *testing.T) {
	leader := testID("b")
	s := newSingle(t, voters(testID("a"), leader, testID("c")))
	s.must(leader, 2, AppendRequest{})
	plain := func() bool {
		s.takeSent()
		s.PlainRead()
		s.settle()
		requests := bodies[ReadRequest](s.takeSent())
		return requests[len(requests)-1].Plain
	}
	renewal := s.Read()
	if plain() {
		t.Error("the answer to a plain request would confirm a renewal")
	}
	s.must(leader, 2, ReadResponse{Seq: renewal, Index: 1})
	if !plain() {
		t.Error("a plain read renews the leases")
	}
}

func TestFollowerWithAProposalAsksASilentLeaderSoon(t *testing.T) {
	leader := testID("b")
	s := newSingle(t, voters(testID("a"), leader, testID("c")))
	s.must(leader, 2, AppendRequest{})
	if _, err := s.Propose([]byte("lone")); err != nil {
		t.Fatal(err)
	}
	s.settle()
	s.ticks(s.questionTicks())
	if len(bodies[PreVoteRequest](s.takeSent())) != 1 {
		t.Error("it waits for the next heartbeat")
	}
}
