package agent_test

import (
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

func bankV2() agent.App {
	a := &account{}
	return agent.Versions(agent.JSON(a, a.withFee(0)), a.withFee(1))
}

func TestRollingUpgradeKeepsThePast(t *testing.T) {
	s := newSite(t, 3, 3)
	all := []*process{s.run(0, bank(0)), s.run(1, bank(0)), s.run(2, bank(0))}
	all[0].voters(3)
	all[0].propose("5", "5")
	all[0].snapshot()
	old := all[0].backup()
	for i, want := range []string{"10", "15", "20"} {
		all[i].propose("5", want)
		all[i].stop()
		all[i] = s.run(i, bankV2())
	}
	all[0].until("version 2", func(st api.Status) bool { return st.State.App.Version == 2 })
	for i, want := range []string{"24", "28", "32"} {
		all[i].propose("5", want)
	}
	s.check(all[0].restore(old))
	all[0].propose("5", "9")
	all[0].snapshot()
	for i := range 2 { // from a snapshot, and from the log
		all[i].stop()
		s.run(i, bank(0)).failure("uses version 2")
		s.run(i, bankV2()).propose("1", "9")
	}
}

func TestNewClusterNeedsNoOldCode(t *testing.T) {
	s, a := newSite(t, 1, 1), &account{}
	s.run(0, agent.Versions(agent.JSON(a, nil), a.withFee(1))).propose("5", "4")
}

func TestStatesDiffer(t *testing.T) {
	s := newSite(t, 2, 2)
	a, b := s.run(0, bank(0)), s.run(1, bank(0))
	a.voters(2)
	a.propose("5", "5")
	a.snapshot()
	a.stop()
	b.stop()
	a, b = s.run(0, bank(1)), s.run(1, bank(1))
	b.finding("states_differ", " from ")
	s.check(a.restore(a.backup()))
	b.noFinding("states_differ")
	b.propose("1", "5")
}

func TestPanicNamesTheIndex(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.run(0, agent.JSON(new(int), func(raft.Entry) []byte { panic("boom") }))
	if _, err := p.agent.Propose(s.ctx, []byte("5")); err == nil {
		t.Error("the command has a result")
	}
	p.failure("panicked at index ", "boom")
	s.run(0, bank(0)).propose("1", "6")
}

func TestPackagedAgentDoesNoHarm(t *testing.T) {
	s := newSite(t, 2, 1)
	a, b := s.run(0, bank(0)), s.runPackaged(1)
	a.propose("5", "5")
	st := b.finding("not_admitted", "runs a Go program")
	s.check(a.socket.AddMember(s.ctx, st.Node.ID, "b"))
	a.finding("programs_differ", "but not on b")
	a.voters(2)
}
