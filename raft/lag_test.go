package raft

import "testing"

// trailing is a follower that gets each entry some ticks after it has heard of its commit.
type trailing struct {
	*single
	commit Index
}

// run lets the leader commit one entry in each tick, while the follower gets entries up to gap before it.
func (l *trailing) run(ticks int, gap Index) (behind int) {
	for range ticks {
		l.commit++
		request := AppendRequest{PrevIndex: l.log.last(), PrevTerm: l.log.lastTerm(), Commit: l.commit}
		for i := l.log.last() + 1; i+gap <= l.commit; i++ {
			request.Entries = append(request.Entries, Entry{Index: i, Term: 2, Kind: EntryCommand})
		}
		l.must(idB, 2, request)
		l.ticks(1)
		if l.Status().Behind {
			behind++
		}
	}
	return behind
}

func TestBehindFollowsTheLagWithoutFlapping(t *testing.T) {
	l := &trailing{single: newSingle(t, voters(idA, idB, idC)), commit: 1}
	election := l.cfg.ElectionTicks
	if !l.Status().Behind {
		t.Error("it is current before it has heard a leader")
	}
	if n := l.run(1, 0) + l.run(20*election, Index(3*election)); n != 0 {
		t.Errorf("behind for %d ticks with a lag below the limit", n)
	}
	l.run(20*election, Index(6*election))
	if n := l.run(20*election, Index(6*election)) + l.run(20*election, Index(2*election)); n != 40*election {
		t.Errorf("behind for only %d of %d ticks", n, 40*election)
	}
	if got := l.Status().BehindTicks; got < 40*election {
		t.Errorf("it counts %d ticks", got)
	}
	l.run(2*election, 2)
	if st := l.Status(); st.Behind || st.BehindTicks != 0 {
		t.Errorf("with a lag of 2 ticks: %+v", st)
	}
}

func TestLeaderIsNeverBehind(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.elect()
	if s.Status().Behind {
		t.Error("the leader is behind")
	}
}

func TestMemberThatTakesNoEntriesIsBehind(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.must(idB, 2, AppendRequest{PrevIndex: 1, PrevTerm: 1, Commit: 1})
	if s.Status().Behind {
		t.Fatal("it is behind with the whole log")
	}
	for range behindElections * s.cfg.ElectionTicks {
		s.must(idB, 2, AppendRequest{PrevIndex: 2, PrevTerm: 2, Commit: 2})
		s.ticks(1)
	}
	if st := s.Status(); !st.Behind || st.BehindTicks == 0 {
		t.Errorf("after it has rejected every request: %+v", st)
	}
}
