package agent_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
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

// aged adds a member to its JSON that is another one in each run.
type aged struct{ Sum int }

var age atomic.Int64

func (a aged) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"Sum":%d,"Age":%d}`, a.Sum, age.Load()), nil
}

func TestDerivedMemberIsNoEdit(t *testing.T) {
	s := newSite(t, 1, 1)
	run := func(fee int) *process {
		age.Add(1)
		state := new(aged)
		return s.run(0, agent.JSON(state, (*account)(state).withFee(fee)))
	}
	p := run(0)
	p.propose("5", "5")
	p.snapshot()
	p.propose("5", "10")
	p.stop()
	run(1).failure("Sum is not as it was")
	run(0).propose("5", "15")
}
