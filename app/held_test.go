package app

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/object"
)

func TestHeldStatesArePaced(t *testing.T) {
	h := newHeldStates()
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	hold := func(number uint64, second int64) *heldState {
		state := &heldState{name: "o", at: object.Position{Number: number}, data: make([]byte, pageBytes)}
		h.hold(state, at(second))
		return state
	}
	expect := func(what string, want *heldState, second int64) {
		t.Helper()
		if state, due := h.next(at(0)); state != want || (want != nil && !due.Equal(at(second))) {
			t.Errorf("%s: %+v is due at %d, want %+v at %d", what, state, due.Unix(), want, second)
		}
	}
	hold(1, 100)
	third := hold(3, 100)
	hold(2, 100)
	expect("the newest state", third, 101)
	h.tried(third, at(101), at(111), false)
	expect("without a quorum", third, 112)
	h.tried(third, at(112), at(112), true)
	expect("when it is stored", nil, 0)
	fourth := hold(4, 113)
	expect("soon after a checkpoint", fourth, 132)
	fifth := hold(5, 133)
	h.hurry("o", at(134))
	h.tried(fourth, at(132), at(135), true)
	expect("the program has ended during an upload", fifth, 134)
	sixth := hold(6, 136)
	h.tried(fifth, at(135), at(137), true)
	expect("the program goes on during an upload", sixth, 157)
	h.tried(sixth, at(157), at(157), true)
	h.hurry("o", at(158))
	expect("a state arrives after the end of its program", hold(7, 158), 159)
}
