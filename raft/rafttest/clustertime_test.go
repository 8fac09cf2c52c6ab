package rafttest

import (
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

// A lone voter is a quorum. So its clock runs when it wakes, also if the input that
// wakes it adds a voter. The clock then stops after one holdover without an answer.
func TestLoneVoterWakesAndPromotes(t *testing.T) {
	play(t, Options{Voters: 1, Blank: 1}, func(s *scene) {
		lead, learner := s.leader(), s.Nodes[1]
		s.change(raft.AddLearner, learner.Index)
		s.same()
		s.pass(ElectionTicks)

		s.isolate(lead.Index)
		lead.Pause(5 * ElectionTicks)
		_ = s.Change(lead.Index, raft.Change{Kind: raft.Promote, ID: learner.ID}) // it waits for the end of the pause
		s.within(6*ElectionTicks, "the promotion begins", func() bool { return voterCount(lead) == 2 })
		promoted := lead.Core().ClusterTime()

		s.pass(5 * ElectionTicks)
		holdover := raft.Time(ElectionTicks * Tick)
		if counted := lead.Core().ClusterTime() - promoted; counted == 0 || counted > holdover {
			s.failf("the clock counted %d, and the holdover is %d", counted, holdover)
		}
	})
}
