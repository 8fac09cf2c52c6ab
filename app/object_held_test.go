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
		// A state of pageBytes has started a second page, so its pace is 2*holdPace = 20 s. The first state waits only
		// for holdTime, which is 1 s.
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
	h.noteStoreResult(key, third, false, storeFailed, at(101), at(111))
	expect("without a quorum", third, 112)
	h.noteStoreResult(key, third, false, storeSucceeded, at(112), at(112))
	expect("when it is stored", nil, 0)
	fourth := hold(4, 113)
	expect("soon after a checkpoint", fourth, 132)
	fifth := hold(5, 133)
	h.leave(key, at(134))
	h.noteStoreResult(key, fourth, false, storeSucceeded, at(132), at(135))
	expect("the program has ended during an upload", fifth, 134)
	sixth := hold(6, 136)
	h.noteStoreResult(key, fifth, false, storeSucceeded, at(135), at(137))
	expect("the program goes on during an upload", sixth, 157)
	h.noteStoreResult(key, sixth, false, storeSucceeded, at(157), at(157))
	h.leave(key, at(158))
	expect("a state arrives after the end of its program", hold(7, 158), 159)
}

func TestWriterEndsOnlyWithAllOutcomesStored(t *testing.T) {
	key := heldKey{"o", "build"}
	now := time.Unix(100, 0)
	state := &heldState{heldKey: key}
	for what, c := range map[string]struct {
		complete, stops bool
		outcome         storeResult
		streams         int
		ends            bool
	}{
		"the program has ended":        {complete: true, outcome: storeSucceeded, streams: 1, ends: true},
		"there is no quorum yet":       {complete: true, outcome: storeFailed, streams: 1, ends: true},
		"it was behind":                {complete: false, outcome: storeSucceeded, streams: 1, ends: false},
		"the agent stops":              {complete: true, stops: true, outcome: storeSucceeded, streams: 2, ends: true},
		"its state was refused":        {complete: true, outcome: storeRefused, streams: 1, ends: false},
		"another of its build runs on": {complete: true, outcome: storeSucceeded, streams: 2, ends: false},
	} {
		h := newHeldStates()
		for range c.streams {
			h.enter(key)
		}
		h.hold(state, now)
		h.setComplete(key, c.complete)
		h.noteStoreResult(key, state, false, c.outcome, now, now)
		h.leave(key, now)
		if c.stops {
			h.close()
		}
		if h.setComplete(heldKey{"other", "build"}, true) == c.stops {
			t.Errorf("%s: a further outcome is taken: %v", what, c.stops)
		}
		if _, ends := h.work(key); ends != c.ends {
			t.Errorf("%s: the record ends: %v, want %v", what, ends, c.ends)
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
			t.Errorf("%s: the state is postponed: %v, want %v", what, got, want)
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
