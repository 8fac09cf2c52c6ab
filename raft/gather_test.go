package raft

import "testing"

// gathering returns a leader that has gathered two commands.
func gathering(t *testing.T) *single {
	t.Helper()
	s := newSingle(t, voters(idA, idB, idC))
	s.leadAndCommit()
	s.Gather()
	for range 2 {
		if _, err := s.Propose([]byte("x")); err != nil {
			t.Fatal(err)
		}
		s.settle()
	}
	return s
}

func TestGatheredCommandsLeaveTogether(t *testing.T) {
	s := gathering(t)
	s.ticks(2)
	beats := bodies[AppendRequest](s.takeSent())
	if len(beats) != 2 || len(beats[0].Entries) > 0 || len(beats[1].Entries) > 0 {
		t.Errorf("sent while it gathers: %+v, want a heartbeat for each follower", beats)
	}
	s.Release()
	rd := s.Ready()
	if rd.Save == nil || len(rd.Save.Entries) != 2 {
		t.Errorf("saved %+v, want both commands", rd.Save)
	}
	sent := bodies[AppendRequest](rd.Messages)
	if len(sent) != 2 || len(sent[0].Entries) != 2 || len(sent[1].Entries) != 2 {
		t.Errorf("sent %+v, want one request with both commands for each follower", sent)
	}
}

func TestVoteDoesNotWaitForGathering(t *testing.T) {
	s := gathering(t)
	s.must(idB, s.hard.Term+1, VoteRequest{LastIndex: s.log.last(), LastTerm: s.hard.Term, Transfer: true})
	if votes := bodies[VoteResponse](s.takeSent()); len(votes) != 1 || !votes[0].Granted {
		t.Errorf("answered %+v, want a vote", votes)
	}
}

func TestGatheringEnds(t *testing.T) {
	for name, do := range map[string]func(*single) error{
		"a membership change": func(s *single) error {
			return s.ProposeChange(Change{Kind: AddLearner, ID: testID("d"), Name: "d"})
		},
		"a transfer": func(s *single) error {
			err := s.Transfer(idB)
			s.Gather()
			return err
		},
		"a stop": func(s *single) error {
			s.SaveCommit()
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := gathering(t)
			if err := do(s); err != nil {
				t.Fatal(err)
			}
			s.settle()
			if s.log.stable != s.log.last() {
				t.Errorf("%d of %d entries are saved", s.log.stable, s.log.last())
			}
		})
	}
}
