package envelope

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestAKeyWithoutSinceHoldsUpOthersOnlyBelowTheLevel(t *testing.T) {
	w := newWorld(t, Limits{Keys: 3})
	w.inner.Format = LevelOutOfOrder - 1
	w.propose("a", 0, "a")
	w.propose("b", 1, "b")
	w.propose("c", 2, "c")
	full := Result{Status: TooManyKeys, RetryAfter: KeepAtLeast + 1}
	w.want("below the level", w.propose("d", 3, "d"), full)
	w.inner.Format = LevelOutOfOrder
	w.want("at the level", w.propose("d", 3, "d"), accepted(5, "5 d"))
	w.want("the key without since", w.propose("a", 0, "a"), repeated(1, "1 a"))
	w.want("the oldest key with since", w.propose("b", 1, "b"), Result{Status: KeyForgotten, Index: 2})
	w.want("the next key with since", w.propose("c", 2, "c"), repeated(3, "3 c"))
	w.propose("e", 0, "e")
	w.propose("f", 0, "f")
	w.want("only keys without since", w.propose("g", 10, "g"), full)
}

func TestRefusesUntilRoomIsBack(t *testing.T) {
	w := newWorld(t, Limits{Keys: 2})
	want := func(what string, until raft.Time) {
		t.Helper()
		if got := w.app.RefusesUntil(); got != until {
			t.Errorf("%s: refuses until %d, want %d", what, got, until)
		}
	}
	end := w.now + KeepAtLeast + 1
	w.propose("a", 0, "a")
	w.propose("b", 1, "b")
	want("before a refusal", 0)
	w.propose("c", 0, "c")
	w.propose("a", 0, "a")
	want("after a refusal and a repetition", end)
	w.inner.Format = LevelOutOfOrder
	w.propose("", 0, "raises the level")
	want("when a key with since may go", 0)
	w.propose("c", 0, "c")
	w.propose("d", 0, "d")
	want("full of keys without since", end)
	w.now = end
	w.propose("d", 0, "d")
	want("after a new key", 0)
}

// An App that is restored again and again answers like one that never stopped, while the level rises
// and the limits in keys and in bytes take turns. Where only the keys limit, both follow the model.
func TestOutOfOrderSurvivesRestores(t *testing.T) {
	testenv.Slow(t)
	seen := map[Status]int{}
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 2))
		l := Limits{Keys: 1 + rng.IntN(20), KeepAtLeast: raft.Time(1 + rng.IntN(200)), ResultBytes: 200}
		byBytes := seed%2 == 1
		if byBytes {
			l.TableBytes = (1 + rng.IntN(12)) * (recordCost + l.ResultBytes)
		}
		w, twin, m := newWorld(t, l), newWorld(t, l), &model{limits: l}
		raiseAt, withoutSince := rng.IntN(300), rng.Float64()
		for step := range 600 {
			if step == raiseAt {
				w.inner.Format, twin.inner.Format, m.outOfOrder = LevelOutOfOrder, LevelOutOfOrder, true
			}
			if rng.IntN(20) == 0 {
				w.restart()
			}
			w.now += raft.Time(rng.IntN(5))
			twin.now = w.now
			n := max(0, step-rng.IntN(2)*rng.IntN(2*l.Keys)) // half of them may be repetitions
			key, command, since := fmt.Sprint(n), strings.Repeat("x", 1+n*37%190), raft.Index(n)
			if rng.Float64() < withoutSince {
				since = 0
			}
			got := w.propose(key, since, command)
			w.want(fmt.Sprintf("seed %d, step %d", seed, step), got, twin.propose(key, since, command))
			if status, at := m.judge(key, command, since, w.inner.Last, w.now); !byBytes && (got.Status != status || got.Index != at) {
				t.Fatalf("seed %d, step %d: %+v, want %v at %d", seed, step, got, status, at)
			}
			if !bytes.Equal(w.app.SnapshotHead(), twin.app.SnapshotHead()) {
				t.Fatalf("seed %d, step %d: the tables differ", seed, step)
			}
			if m.outOfOrder {
				seen[got.Status]++
			}
		}
	}
	if seen[Applied] == 0 || seen[KeyForgotten] == 0 || seen[TooManyKeys] == 0 {
		t.Errorf("the test is blind: %v", seen)
	}
}
