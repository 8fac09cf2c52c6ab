package raft

import "testing"

// TestReadsDoNotHideALostQuorum: each read round is a heartbeat too, and must
// not delay the check for a quorum.
func TestReadsDoNotHideALostQuorum(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	for range 2 * s.cfg.ElectionTicks {
		s.Core.Read()
		s.settle()
		s.ticks(1)
	}
	if s.role == Leader {
		t.Fatal("still leads, though it heard no other member for twice the election timeout")
	}
}

// TestReadsDoNotHideAStall: read rounds must not delay the check for progress
// either.
func TestReadsDoNotHideAStall(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	stable := s.log.last()
	if _, err := s.Propose([]byte("x")); err != nil {
		t.Fatal(err)
	}
	for range s.cfg.StallTicks + 2*s.cfg.HeartbeatTicks {
		s.Core.Read()
		s.settle()
		s.ticks(1)
		for _, id := range []NodeID{idB, idC} { // both are alive, but their disks hang
			if s.role == Leader {
				s.must(id, 0, AppendResponse{Match: stable})
			}
		}
	}
	if s.role == Leader {
		t.Fatal("still leads, though nothing was committed for longer than StallTicks")
	}
}

// TestLeaderWithStuckDiskCommitsThenSteps: while only the leader's disk hangs,
// commits continue up to the limit on unsaved bytes. At the limit the leader
// must step down, even if all its entries are committed.
func TestLeaderWithStuckDiskCommitsThenSteps(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.disk = false
	s.cfg.MaxUnsavedBytes = 10_000
	taken := 0
	for range 200 {
		if _, err := s.Propose(make([]byte, 500)); err != nil {
			t.Fatal(err)
		}
		s.settle()
		if len(s.fail) > 0 {
			break
		}
		taken++
		s.ackAll()
	}
	if s.commit != s.log.last() || taken < 10 || taken > 30 {
		t.Fatalf("took %d proposals and committed %d of %d", taken, s.commit, s.log.last())
	}
	for range s.cfg.StallTicks + 2*s.cfg.HeartbeatTicks {
		s.ticks(1)
		s.ackAll()
	}
	if s.role == Leader {
		t.Fatal("still leads, although it refuses all commands")
	}
	if s.TicksUntilWork() < 1 {
		t.Fatal("never sleeps")
	}
}

// TestLoneVoterKeepsLeading: without another voter, stepping down has no use.
func TestLoneVoterKeepsLeading(t *testing.T) {
	s := newSingle(t, voters(idA))
	s.elect()
	s.disk = false
	if _, err := s.Propose([]byte("x")); err != nil {
		t.Fatal(err)
	}
	s.ticks(3 * s.cfg.StallTicks)
	if s.role != Leader {
		t.Fatal("a lone voter stepped down")
	}
	s.disk = true
	s.ticks(1)
	s.Saved(s.seq)
	s.settle()
	if s.commit != s.log.last() {
		t.Fatal("not committed after the disk went on")
	}
}

// TestAZombieHandsOver: a leader that cannot commit asks a voter that has stored
// the whole log to campaign at once. It does not ask a voter without the whole
// log.
func TestAZombieHandsOver(t *testing.T) {
	for _, fit := range []bool{true, false} {
		s := newSingle(t, voters(idA, idB, idC, testID("d")))
		s.leadAndCommit()
		behind := s.log.last()
		s.disk = false // two of four disks are no majority
		if _, err := s.Propose([]byte("x")); err != nil {
			t.Fatal(err)
		}
		s.settle()
		for range s.cfg.StallTicks + 2*s.cfg.HeartbeatTicks {
			s.ticks(1)
			if s.role != Leader {
				break
			}
			s.must(idB, 0, AppendResponse{Match: behind})
			s.must(testID("d"), 0, AppendResponse{Match: behind})
			if fit {
				s.must(idC, 0, AppendResponse{Match: s.log.last()})
			} else {
				s.must(idC, 0, AppendResponse{Match: behind})
			}
		}
		var told []NodeID
		for _, m := range s.takeSent() {
			if _, ok := m.Body.(TimeoutNow); ok {
				told = append(told, m.To)
			}
		}
		if s.role == Leader {
			t.Fatal("still leads")
		}
		if fit && (len(told) != 1 || told[0] != idC) || !fit && len(told) > 0 {
			t.Errorf("with a fit successor %v: %q were told to campaign", fit, told)
		}
	}
}

// TestStallsDoNotAddUp: ticks with a slow disk but without uncommitted entries
// do not count against later entries.
func TestStallsDoNotAddUp(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.cfg.MaxUnsavedBytes = 1000
	s.disk = false
	for !s.diskBehind() {
		if _, err := s.Propose(make([]byte, 500)); err != nil {
			t.Fatal(err)
		}
		s.settle()
	}
	s.ackAll()
	for range s.cfg.StallTicks - 1 {
		s.ticks(1)
		s.ackAll()
	}
	s.disk = true
	s.Saved(s.seq)
	for range s.cfg.StallTicks { // idle
		s.ticks(1)
		s.ackAll()
	}
	if _, err := s.Propose([]byte("x")); err != nil {
		t.Fatal(err)
	}
	s.settle()
	s.ticks(2 * s.cfg.HeartbeatTicks) // a round trip takes two heartbeats in this test
	if s.role != Leader {
		t.Fatalf("%d ticks without a commit ended its leadership", 2*s.cfg.HeartbeatTicks)
	}
}
