package takeover

import (
	"errors"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func copyAt(number, safe uint64) Copy {
	return Copy{ID: "x", Whole: true, Version: Version{Token: 1, Number: number}, Safe: Version{Token: 1, Number: safe}}
}

func TestDecide(t *testing.T) {
	set := api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b", "c"}}
	own := copyAt(5, 4)
	newer := copyAt(6, 5)
	edited := newer
	edited.Whole = false
	other := newer
	other.ID = "y"
	formerHolder := own
	formerHolder.Version = own.Version.Live()
	for name, c := range map[string]struct {
		device string
		peer   Peer
		want   error
	}{
		"newer":             {"c", Peer{Copy: newer, Fitness: Fit}, ErrYield},
		"former holder":     {"c", Peer{Copy: formerHolder, Fitness: Fit}, ErrYield},
		"without a network": {"c", Peer{Copy: newer, Fitness: Pending}, ErrYield},
		"starting":          {"c", Peer{Starting: true}, ErrYield},
		"starting, drained": {"c", Peer{Starting: true, Fitness: Unfit}, nil},
		"unfit":             {"c", Peer{Copy: newer, Fitness: Unfit}, nil},
		"older":             {"c", Peer{Copy: copyAt(4, 4), Fitness: Fit}, nil},
		"edited":            {"c", Peer{Copy: edited, Fitness: Fit}, nil},
		"other data":        {"c", Peer{Copy: other, Fitness: Fit}, nil},
		"not current":       {"d", Peer{Copy: newer, Fitness: Fit}, nil},
		"own card is old":   {"c", Peer{Copy: copyAt(9, 8), Fitness: Fit}, ErrOldCard},
	} {
		current, err := Decide(set, own, map[string]Peer{"b": {Copy: own}, c.device: c.peer}, nil)
		if !errors.Is(err, c.want) || (err == nil && !slices.Equal(current, []string{"a", "b"})) {
			t.Errorf("%s: the set is %v: %v; want %v", name, current, err, c.want)
		}
	}
	set.Recovered = true
	if _, err := Decide(set, own, nil, nil); !errors.Is(err, ErrRecovered) {
		t.Errorf("a recovered cluster: %v", err)
	}
}

// The newest device may itself wait for one that is starting, for longer than its own turns last.
func TestWaitingPeerUsesNoTurn(t *testing.T) {
	set := api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b"}}
	turns := Turns{}
	for n := range 2 * pendingTurns {
		peer := Peer{Copy: copyAt(6, 5), Fitness: Fit, Yielding: n < 2*pendingTurns-fitTurns}
		_, err := Decide(set, copyAt(5, 4), map[string]Peer{"b": peer}, turns)
		yield, yields := errors.AsType[Yield](err)
		if !yields {
			t.Fatalf("the older copy starts at its attempt %d", n+1)
		}
		turns.Give(yield)
	}
}

// A peer gets new turns at each step of its start, and none for ever.
func TestTurnsEnd(t *testing.T) {
	set := api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b"}}
	turns := Turns{}
	for _, step := range []struct {
		name string
		peer Peer
		want int
	}{
		{"starting", Peer{Starting: true}, pendingTurns},
		{"pending", Peer{Copy: copyAt(6, 5), Fitness: Pending}, pendingTurns},
		{"fit", Peer{Copy: copyAt(6, 5), Fitness: Fit}, fitTurns},
		{"pending again, with those turns used up", Peer{Copy: copyAt(6, 5), Fitness: Pending}, 0},
	} {
		given := 0
		for ; given <= pendingTurns; given++ {
			_, err := Decide(set, copyAt(5, 4), map[string]Peer{"b": step.peer}, turns)
			yield, yields := errors.AsType[Yield](err)
			if !yields {
				break
			}
			turns.Give(yield)
		}
		if given != step.want {
			t.Errorf("%s: the peer gets %d turns, not %d", step.name, given, step.want)
		}
	}
}
