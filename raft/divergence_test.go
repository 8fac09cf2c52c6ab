package raft

import "testing"

func TestOnlyACommittedContradictionIsADivergence(t *testing.T) {
	type message struct {
		from NodeID
		term Term
		body Body
	}
	noOp := func(term Term) []Entry { return []Entry{{Index: 2, Term: term, Kind: EntryNoOp}} }
	contradiction := message{idC, 4, AppendRequest{PrevIndex: 2, PrevTerm: 4, Commit: 2}}
	confirmation := message{idC, 4, AppendRequest{PrevIndex: 2, PrevTerm: 3, Commit: 2}}
	snapshot := SnapshotRequest{Index: 2, Term: 4, Config: voters(idA, idB, idC), ConfigIndex: 1}
	for name, c := range map[string]struct {
		messages []message
		want     bool
	}{
		"before the entries":    {[]message{contradiction}, true},
		"among the entries":     {[]message{{idC, 4, AppendRequest{PrevIndex: 1, PrevTerm: 1, Entries: noOp(4), Commit: 2}}}, true},
		"in a snapshot":         {[]message{{idC, 4, snapshot}}, true},
		"and then a heartbeat":  {[]message{contradiction, {idC, 4, AppendRequest{Commit: 2}}}, true},
		"and then an election":  {[]message{contradiction, {idB, 5, AppendRequest{Commit: 2}}}, true},
		"not committed":         {[]message{{idC, 4, AppendRequest{PrevIndex: 2, PrevTerm: 4, Commit: 1}}}, false},
		"from an earlier term":  {[]message{{idC, 2, AppendRequest{PrevIndex: 2, PrevTerm: 2, Commit: 2}}}, false},
		"not from the leader":   {[]message{{idC, 3, AppendRequest{PrevIndex: 2, PrevTerm: 2, Commit: 2}}}, false},
		"after a confirmation":  {[]message{confirmation, contradiction}, false},
		"before a confirmation": {[]message{contradiction, confirmation}, false},
	} {
		s := newSingle(t, voters(idA, idB, idC))
		s.must(idB, 3, AppendRequest{PrevIndex: 1, PrevTerm: 1, Entries: noOp(3), Commit: 2})
		for _, m := range c.messages {
			_ = s.gets(m.from, m.term, m.body) // most of them are refused
		}
		if got := s.Status().Diverged; got != c.want {
			t.Errorf("%s: diverged is %v", name, got)
		}
	}
}

func TestADivergedMemberCountsAsSilent(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.Tick()
	s.must(idB, s.hard.Term, AppendResponse{Diverged: true})
	if peers := s.Status().Peers; peers[idB].Silent == 0 {
		t.Errorf("the leader counts on it: %+v", peers)
	}
}
