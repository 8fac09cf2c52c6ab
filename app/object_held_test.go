package app

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/object"
)

func TestHeldStatesArePaced(t *testing.T) {
	h := newHeldStates()
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	key := heldKey{name: "o"}
	h.enter(key)
	h.enter(key)
	hold := func(number uint64, second int64) *heldState {
		state := &heldState{heldKey: key, at: object.Position{Number: number}, data: make([]byte, pageBytes)}
		h.hold(state, at(second))
		return state
	}
	expect := func(what string, want *heldState, second int64) {
		t.Helper()
		_, due, _ := h.next(at(0))
		if state, _ := h.work(key); state != want || (want != nil && !due.Equal(at(second))) {
			t.Errorf("%s: %+v is due at %d, want %+v at %d", what, state, due.Unix(), want, second)
		}
	}
	hold(1, 100)
	third := hold(3, 100)
	hold(2, 100)
	expect("the newest state", third, 101)
	h.tried(key, third, false, attemptFailed, at(101), at(111))
	expect("without a quorum", third, 112)
	h.tried(key, third, false, attemptStored, at(112), at(112))
	expect("when it is stored", nil, 0)
	fourth := hold(4, 113)
	expect("soon after a checkpoint", fourth, 132)
	fifth := hold(5, 133)
	h.leave(key, at(134))
	h.tried(key, fourth, false, attemptStored, at(132), at(135))
	expect("the program has ended during an upload", fifth, 134)
	sixth := hold(6, 136)
	h.tried(key, fifth, false, attemptStored, at(135), at(137))
	expect("the program goes on during an upload", sixth, 157)
	h.tried(key, sixth, false, attemptStored, at(157), at(157))
	h.leave(key, at(158))
	expect("a state arrives after the end of its program", hold(7, 158), 159)
}

func TestWriterEndsOnlyWithAllOutcomesStored(t *testing.T) {
	key := heldKey{"o", "build"}
	now := time.Unix(100, 0)
	state := &heldState{heldKey: key}
	for what, c := range map[string]struct {
		complete, stops bool
		outcome         attempt
		streams         int
		ends            bool
	}{
		"the program has ended":        {true, false, attemptStored, 1, true},
		"there is no quorum yet":       {true, false, attemptFailed, 1, true},
		"it was behind":                {false, false, attemptStored, 1, false},
		"the agent stops":              {true, true, attemptStored, 2, true},
		"its state was refused":        {true, false, attemptRefused, 1, false},
		"another of its build runs on": {true, false, attemptStored, 2, false},
	} {
		h := newHeldStates()
		for range c.streams {
			h.enter(key)
		}
		h.hold(state, now)
		h.setComplete(key, c.complete)
		h.tried(key, state, false, c.outcome, now, now)
		h.leave(key, now)
		if c.stops {
			h.close()
		}
		if h.setComplete(heldKey{"other", "build"}, true) == c.stops {
			t.Errorf("%s: a further outcome is taken: %v", what, c.stops)
		}
		if _, ends := h.work(key); ends != c.ends {
			t.Errorf("%s: the record ends: %v", what, ends)
		}
	}
}

func TestStateWaitsWhileAnotherDeviceStores(t *testing.T) {
	h := newHeldStates()
	key := heldKey{"o", "build"}
	now := time.Unix(100, 0)
	hold := func(number uint64) { h.hold(&heldState{heldKey: key, at: object.Position{Number: number}}, now) }
	expect := func(what string, stored uint64, want bool) {
		t.Helper()
		if got := h.postpone(key, stored, now); got != want {
			t.Errorf("%s: it waits: %v", what, got)
		}
	}
	h.enter(key)
	h.enter(key)
	hold(5)
	hold(9)
	expect("nobody has stored any of it", 4, false)
	expect("another device has stored a part", 6, true)
	expect("that device has stopped", 6, false)
	expect("nothing is left", 9, false)
	h.leave(key, now)
	expect("a program has ended", 8, false)
}

func TestOverruledProgramDropsOnlyItsOwnState(t *testing.T) {
	h := newHeldStates()
	key := heldKey{name: "bank"}
	h.hold(&heldState{heldKey: key, process: 7}, time.Now())
	h.drop(key.name, 8)
	if state, _ := h.work(key); state == nil {
		t.Error("the state of another program is gone")
	}
	h.drop(key.name, 7)
	if state, _ := h.work(key); state != nil {
		t.Error("its own state is still held")
	}
}
