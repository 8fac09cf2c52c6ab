package agent_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func bankV2() agent.App {
	a := &account{}
	return agent.Versions(agent.JSON(a, a.withFee(0)), a.withFee(1))
}

func TestRollingUpgradeKeepsThePast(t *testing.T) {
	testenv.Slow(t)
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

// purse counts euros in version 1, tens of cents in version 2, and cents in version 3.
type purse struct{ Sum int }

func (p *purse) Upgrade(int) { p.Sum *= 10 }

// add returns the rules of a version. A command is a number of euros, and the result is the new sum.
func (p *purse) add(perEuro int) func(raft.Entry) []byte {
	return func(e raft.Entry) []byte {
		euros, _ := strconv.Atoi(string(e.Data)) // other commands add nothing
		p.Sum += euros * perEuro
		return strconv.AppendInt(nil, int64(p.Sum), 10)
	}
}

func TestUpgradeRunsOnceForEachStep(t *testing.T) {
	testenv.Slow(t)
	type upgradingApp struct {
		agent.App
		agent.Upgrader
	}
	for name, appOf := range map[string]func(*purse) agent.App{
		"of the App":        func(p *purse) agent.App { return upgradingApp{agent.JSON(p, p.add(1)), p} },
		"of the JSON state": func(p *purse) agent.App { return agent.JSON(p, p.add(1)) },
	} {
		t.Run(name, func(t *testing.T) {
			v3 := func() agent.App {
				p := &purse{}
				return agent.Versions(appOf(p), p.add(10), p.add(100))
			}
			s := newSite(t, 2, 1)
			a := s.run(0, appOf(&purse{}))
			a.propose("5", "5")
			old := a.backup()
			a.stop()

			a = s.run(0, v3())
			a.until("version 3", func(st api.Status) bool { return st.State.App.Version == 3 })
			a.propose("1", "600")
			a.stop()
			a = s.run(0, v3()) // from the log
			a.propose("1", "700")
			a.snapshot()
			a.stop()
			a = s.run(0, v3()) // from a snapshot
			a.propose("1", "800")

			b := s.run(1, v3()) // a new member
			b.voters(2)
			b.propose("1", "900")
			s.check(a.restore(old))
			a.propose("1", "600")
			b.propose("1", "700")
		})
	}
}

func TestPlainClusterRefusesAProgram(t *testing.T) {
	s := newSite(t, 2, 1)
	a := s.foundPackaged(0)
	a.voters(1)
	b := s.run(1, bank(0))
	f, _ := findingOf(b.finding("not_admitted", "runs the packaged agent"), "not_admitted")
	if strings.Contains(f.Next, "members add") {
		t.Errorf("the next step is %q, which would mix the programs", f.Next)
	}
	if st := a.until("a status", func(api.Status) bool { return true }); len(st.Members) != 1 {
		t.Errorf("the members are %+v", st.Members)
	}
}

func TestStatesDiffer(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 2)
	a, b := s.run(0, bank(0)), s.run(1, bank(0))
	a.voters(2)
	a.propose("5", "5")
	a.snapshot()
	a.stop()
	b.stop()
	s.check(os.Remove(filepath.Join(s.configs[1].Dir, "outcome"))) // accepts the replay with the fee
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
	testenv.Slow(t)
	s := newSite(t, 2, 1)
	a, b := s.run(0, bank(0)), s.runPackaged(1)
	a.propose("5", "5")
	st := b.finding("not_admitted", "runs a Go program")
	s.check(a.socket.AddMember(s.ctx, st.Node.ID, "b"))
	a.finding("programs_differ", "but not on b")
	a.voters(2)
}
