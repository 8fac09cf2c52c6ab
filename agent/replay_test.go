package agent_test

import (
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
		return len(beforeCrash) > 0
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
