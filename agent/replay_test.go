package agent_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestEditedApplyDoesNotChangeThePast(t *testing.T) {
	s := newSite(t, 1, 1)
	outcome := filepath.Join(s.configs[0].Dir, "outcome")
	p := s.run(0, bank(0))
	p.propose("5", "5")
	var beforeCrash []byte
	p.until("an outcome of the running program", func(api.Status) bool {
		beforeCrash, _ = os.ReadFile(outcome)
		return bytes.Count(beforeCrash, []byte("\n")) == 2
	})
	p.propose("5", "10")
	p.stop()
	for range 2 { // a refused start must leave the evidence
		s.run(0, bank(1)).failure("Sum is not as it was", outcome)
	}
	s.check(os.WriteFile(outcome, beforeCrash, 0o600))
	s.run(0, bank(1)).failure("Sum is not as it was")

	p = s.run(0, bank(0))
	p.propose("5", "15")
	p.stop()
	s.check(os.Remove(outcome))
	s.run(0, bank(1)).propose("5", "16") // each of the four commands pays the fee
}

// rebuild makes the stored run that of another binary.
func (s *site) rebuild(file string, text []byte) {
	s.check(os.WriteFile(file, append([]byte("0badc0de"), text[8:]...), 0o600))
}

func TestOnlyTheSameBuildReplaysWhatACrashHasLeftUnrecorded(t *testing.T) {
	s := newSite(t, 1, 1)
	file := filepath.Join(s.configs[0].Dir, "outcome")
	read := func() []byte {
		text, err := os.ReadFile(file)
		s.check(err)
		return text
	}
	p := s.run(0, bank(0))
	p.propose("5", "5")
	p.until("an outcome of the running program", func(api.Status) bool { return bytes.Count(read(), []byte("\n")) == 2 })
	crashed := read()
	p.stop()

	s.rebuild(file, crashed) // The crash has come after the outcome.
	p = s.run(0, bank(0))
	p.propose("5", "10")
	p.stop()

	for _, text := range [][]byte{crashed, crashed[:bytes.IndexByte(crashed, '\n')+1]} { // It has come before an outcome.
		s.rebuild(file, text)
		for range 2 { // A refused start must leave the evidence.
			s.run(0, bank(0)).failure("another build", file)
		}
		s.run(0, bankV2()).failure("another build") // It may have edited the first version too.
	}
	s.check(os.WriteFile(file, crashed, 0o600))
	p = s.run(0, bank(0))
	p.propose("5", "15")
	p.stop()

	s.rebuild(file, read()) // That run has ended in order.
	s.run(0, bank(0)).propose("5", "20")
}

func TestBuildThatPanicsRecordsTheCommandsBefore(t *testing.T) {
	s := newSite(t, 1, 1)
	file := filepath.Join(s.configs[0].Dir, "outcome")
	faulty := func() agent.App {
		a := &account{}
		return agent.JSON(a, func(e raft.Entry) []byte {
			if len(e.Data) == 0 {
				panic("boom")
			}
			return a.withFee(0)(e)
		})
	}
	p := s.run(0, faulty())
	p.propose("5", "5")
	_, _ = p.agent.Propose(s.ctx, nil)
	p.failure("panicked")
	text, err := os.ReadFile(file)
	s.check(err)
	run := text[:bytes.IndexByte(text, '\n')+1] // The panic has come before the first outcome.
	s.rebuild(file, run)
	s.run(0, bank(0)).failure("another build")

	s.check(os.WriteFile(file, run, 0o600))
	s.run(0, faulty()).failure("panicked")
	text, err = os.ReadFile(file)
	s.check(err)
	s.rebuild(file, text)
	s.run(0, bank(0)).propose("5", "10")
}

func TestErrorOfAStoppingAgentComesAfterItsOutcome(t *testing.T) {
	s := newSite(t, 1, 1)
	c := s.configs[0]
	c.App = bank(0)
	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	atError := make(chan []byte, 1)
	s.check(agent.Run(ctx, c, func(ctx context.Context, a *agent.Agent) error {
		for {
			if _, err := a.Propose(ctx, []byte("5")); err != nil {
				text, _ := os.ReadFile(filepath.Join(c.Dir, "outcome"))
				atError <- text
				return err
			}
			stop()
		}
	}))
	atEnd, err := os.ReadFile(filepath.Join(c.Dir, "outcome"))
	if text := <-atError; err != nil || !bytes.Equal(text, atEnd) {
		t.Errorf("at the error the file has %q, and at the end %q: %v", text, atEnd, err)
	}
}

func TestVersionThatIsNotInForceCanBeRolledBack(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 3, 3)
	p, _, canary := s.run(0, bank(0)), s.run(1, bank(0)), s.run(2, bank(0))
	p.voters(3)
	canary.stop()
	grown := new(struct {
		Sum, Added int
	})
	apply := func(e raft.Entry) []byte {
		grown.Sum += 5
		return strconv.AppendInt(nil, int64(grown.Sum), 10)
	}
	canary = s.run(2, agent.Versions(agent.JSON(grown, apply), apply))
	canary.propose("5", "5")
	canary.stop()
	s.run(2, bank(0)).propose("5", "10")
}

// unsortedSet has its members in another order in each snapshot.
type unsortedSet map[string]bool

func (u unsortedSet) MarshalJSON() ([]byte, error) { return json.Marshal(slices.Collect(maps.Keys(u))) }

func (u *unsortedSet) UnmarshalJSON(data []byte) error {
	var members []string
	err := json.Unmarshal(data, &members)
	*u = unsortedSet{}
	for _, member := range members {
		(*u)[member] = true
	}
	return err
}

func TestReplayOfAnUnsortedSetIsNoEdit(t *testing.T) {
	s := newSite(t, 1, 1)
	for run := range 3 {
		state := struct{ Names unsortedSet }{unsortedSet{}}
		p := s.run(0, agent.JSON(&state, func(raft.Entry) []byte {
			for range 20 {
				state.Names[strconv.Itoa(len(state.Names))] = true
			}
			return strconv.AppendInt(nil, int64(len(state.Names)), 10)
		}))
		p.propose("add", strconv.Itoa(20*(run+1)))
		p.stop()
	}
}

// doubled is an account whose JSON has a derived member.
type doubled account

func (d doubled) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"Sum":%d,"Double":%d}`, d.Sum, 2*d.Sum), nil
}

// shown is doubled after the addition of another member.
type shown account

func (s shown) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"Sum":%d,"Double":%d,"Unit":"EUR"}`, s.Sum, 2*s.Sum), nil
}

func TestNewDerivedMemberIsNoEdit(t *testing.T) {
	s := newSite(t, 1, 1)
	old := new(doubled)
	p := s.run(0, agent.JSON(old, (*account)(old).withFee(0)))
	p.propose("5", "5")
	p.snapshot()
	p.propose("5", "10")
	p.stop()
	run := func(fee int) *process {
		state := new(shown)
		return s.run(0, agent.JSON(state, (*account)(state).withFee(fee)))
	}
	run(1).failure("Sum is not as it was")
	run(0).propose("5", "15")
}
