package raft

import (
	"testing"
)

// TestALeaderThatIsSilentIsForgotten: a device that may not campaign forgets a
// silent leader too. Otherwise its status would name a dead leader for ever.
func TestALeaderThatIsSilentIsForgotten(t *testing.T) {
	for name, tt := range map[string]struct {
		conf *Configuration
		then func(*single)
	}{
		"voter":   {voters(idA, idB, idC), func(*single) {}},
		"learner": {voters(idB, idC).with(Member{ID: idA, Role: Learner}), func(*single) {}},
		"removed": {voters(idA, idB, idC), func(s *single) { s.must(idC, 0, Removed{Index: 9, Term: 2}) }},
	} {
		s := newSingle(t, tt.conf)
		heartbeat := AppendRequest{PrevIndex: 1, PrevTerm: 1}
		s.must(idB, 2, heartbeat)
		tt.then(s)
		s.ticks(s.timeout - 1)
		if s.Leader() != idB {
			t.Errorf("%s: the leader is forgotten before the election timeout", name)
		}
		if got := s.TicksUntilWork(); got != 1 {
			t.Errorf("%s: it means to sleep for %d ticks, and the election timeout ends after one", name, got)
		}
		s.ticks(1)
		if s.Leader() != "" {
			t.Errorf("%s: the leader is still %s after the election timeout", name, s.Leader())
		}
		s.must(idB, 2, heartbeat)
		if s.Leader() != idB || s.Role() != Follower {
			t.Errorf("%s: it is %v of %q after the leader came back", name, s.Role(), s.Leader())
		}
	}
}

// TestANoticeThatOvertakesItsEntriesCounts: entries may be sent in fragments,
// and some fragments are repeated. So a commit notice may arrive first. If it
// were ignored, the entries would wait for the next heartbeat.
func TestANoticeThatOvertakesItsEntriesCounts(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.must(idB, 2, AppendRequest{PrevIndex: 1, PrevTerm: 1})
	s.must(idB, 2, CommitNotice{Commit: 3})
	entry := func(i Index) []Entry { return []Entry{{Index: i, Term: 2, Kind: EntryCommand}} }
	s.must(idB, 2, AppendRequest{PrevIndex: 1, PrevTerm: 1, Entries: entry(2), Commit: 1})
	if s.commit != 2 {
		t.Errorf("commit %d after entry 2, want 2", s.commit)
	}
	s.must(idB, 2, AppendRequest{PrevIndex: 2, PrevTerm: 2, Entries: entry(3), Commit: 1})
	if s.commit != 3 {
		t.Errorf("commit %d after entry 3, want 3", s.commit)
	}
}

// Such a leader exists if the cards of a quorum have lost the entry.
func TestLeaderWithoutACommittedEntryIsRefused(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.must(idB, 2, AppendRequest{PrevIndex: 1, PrevTerm: 1, Entries: []Entry{{Index: 2, Term: 2, Kind: EntryNoOp}}, Commit: 2})
	err := s.gets(idC, 3, AppendRequest{PrevIndex: 2, PrevTerm: 3, Entries: []Entry{{Index: 3, Term: 3, Kind: EntryNoOp}}, Commit: 3})
	if !s.Diverged() || s.log.last() != 2 {
		t.Errorf("it has %d entries, and says: %v", s.log.last(), err)
	}
}
