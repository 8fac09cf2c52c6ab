package raft

import "testing"

// TestReadsAfterTheConfirmingVoterLeft: a read waits for the confirmation of a
// voter. If that voter is removed, the remaining voters are enough.
func TestReadsAfterTheConfirmingVoterLeft(t *testing.T) {
	s := newSingle(t, voters(idA, idB))
	s.leadAndCommit()
	seq := s.Core.Read()
	s.settle()
	if len(s.read) > 0 {
		t.Fatalf("served without the other's word: %+v", s.read)
	}
	if err := s.ProposeChange(Change{Kind: Remove, ID: idB}); err != nil {
		t.Fatal(err)
	}
	s.settle()
	s.ticks(10)
	if len(s.read) != 1 || s.read[0].Seq != seq {
		t.Fatalf("a lone voter leaves a read waiting: %+v", s.read)
	}
}

// TestReadNeedsARound: an answer to an earlier round or to a heartbeat does not
// confirm a read (§6.4).
func TestReadNeedsARound(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.Core.Read()
	s.settle()
	s.must(idB, 0, AppendResponse{Match: s.log.last(), Read: s.lead.round})
	if len(s.read) != 1 {
		t.Fatalf("not served after a majority's word: %+v", s.read)
	}
	s.Core.Read()
	s.settle()
	s.must(idC, 0, AppendResponse{Match: s.log.last(), Read: s.lead.round - 1})
	s.must(idB, 0, AppendResponse{Match: s.log.last(), Read: s.lead.round - 1})
	if len(s.read) != 1 {
		t.Fatal("served on the word of an earlier round")
	}
}

// A device and its clone never both get service from one leader.
func TestLeaderServesNewestIncarnation(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.must(idB, s.hard.Term, Forward{Boot: 2, Proposals: []ForwardedProposal{{Seq: 1, Data: []byte("fence")}}})
	s.must(idB, s.hard.Term, ReadRequest{Seq: 1<<readBootShift + 1})
	if len(s.lead.reads) != 0 {
		t.Error("the leader accepts a read of an older incarnation")
	}
	last := s.log.last()
	s.must(idB, s.hard.Term, ReadRequest{Seq: 3<<readBootShift + 1})
	s.must(idB, s.hard.Term, Forward{Boot: 2, Proposals: []ForwardedProposal{{Seq: 2, Data: []byte("release")}}})
	if len(s.lead.reads) != 1 || s.log.last() != last {
		t.Errorf("after a read of a newer incarnation: %d reads, %d new entries", len(s.lead.reads), s.log.last()-last)
	}
}
