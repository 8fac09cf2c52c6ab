package kvtest

import (
	"fmt"
	"slices"
)

// Event is a present key or a change that a watch has delivered. A deletion has no Value.
type Event struct {
	Key   string
	Value string
	Index uint64
}

// Watch records what one watch delivers, also after it has resumed.
type Watch struct {
	h       *History
	client  int
	keys    []string
	present []Event
	begin   uint64 // the index of the present keys
	end     uint64 // the watch claims to have delivered all changes up to this index
	events  []delivery
}

type delivery struct {
	Event
	time int64
}

// Watch records a watch of some keys that has reached its mark of kind current, with that mark's index. call is
// the time of its start. The present keys count as a read of each key.
//
// Check then needs every change of these keys in the history, so all clients must have ended.
func (h *History) Watch(client int, call int64, keys []string, present []Event, index uint64) *Watch {
	for _, key := range keys {
		found := presentKey(present, key)
		h.Return(client, call, Input{Kind: Get, Key: key}, Output{Value: found.Value, Index: found.Index})
	}
	w := &Watch{h: h, client: client, keys: keys, present: present, begin: index, end: index}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watches = append(h.watches, w)
	return w
}

// presentKey returns the zero Event for an absent key.
func presentKey(present []Event, key string) Event {
	if i := slices.IndexFunc(present, func(e Event) bool { return e.Key == key }); i >= 0 {
		return present[i]
	}
	return Event{}
}

// Deliver records a change.
func (w *Watch) Deliver(e Event) {
	now := w.h.Call()
	w.h.mu.Lock()
	defer w.h.mu.Unlock()
	w.events = append(w.events, delivery{e, now})
	w.end = max(w.end, e.Index)
}

// Reach records a mark, which says that all changes up to an index were delivered.
func (w *Watch) Reach(index uint64) {
	w.h.mu.Lock()
	defer w.h.mu.Unlock()
	w.end = max(w.end, index)
}

// change is an operation that has, or may have, changed a key. Its Index is 0 if the answer was lost.
type change struct {
	Event
	call int64
}

func (h *History) changes() (all []change) {
	for _, op := range h.ops {
		in := op.Input.(Input)
		out := op.Output.(Output)
		if in.Kind == Put || (in.Kind != Get && (out.Held || out.Unknown)) {
			all = append(all, change{Event{in.Key, in.Value, out.Index}, op.Call})
		}
	}
	return all
}

// checkWatches compares the watches with the operations. If those are linearizable, their indexes give their
// order, and a watch must deliver just that order.
func (h *History) checkWatches() error {
	changes := h.changes()
	for _, w := range h.watches {
		for _, check := range []func([]change) error{w.checkPresent, w.checkEvents, w.checkGaps} {
			if err := check(changes); err != nil {
				return fmt.Errorf("the watch of client %d from index %d: %w", w.client, w.begin, err)
			}
		}
	}
	return nil
}

// checkPresent tests that the present keys are those at the index of the mark.
func (w *Watch) checkPresent(changes []change) error {
	for _, e := range w.present {
		if e.Index > w.begin {
			return fmt.Errorf("the present key %+v is newer than the mark", e)
		}
	}
	for _, key := range w.keys {
		var last Event
		mayBeDeleted := false
		for _, c := range changes {
			if c.Key == key && c.Index > last.Index && c.Index <= w.begin {
				last = c.Event
			}
			mayBeDeleted = mayBeDeleted || c.Event == Event{Key: key}
		}
		found := presentKey(w.present, key)
		if absent := found == (Event{}); found.Index < last.Index && !(absent && (last.Value == "" || mayBeDeleted)) {
			return fmt.Errorf("the present keys %+v lack %+v", w.present, last)
		}
	}
	return nil
}

// checkEvents tests that each event is a change of its own, in the order of the indexes.
func (w *Watch) checkEvents(changes []change) error {
	unused := slices.Clone(changes)
	last := w.begin
	for _, e := range w.events {
		if e.Index <= last {
			return fmt.Errorf("%+v comes after index %d", e.Event, last)
		}
		last = e.Index
		find := func(wanted Event) int {
			return slices.IndexFunc(unused, func(c change) bool { return c.Event == wanted && c.call < e.time })
		}
		i := find(e.Event)
		if i < 0 {
			i = find(Event{Key: e.Key, Value: e.Value})
		}
		if i < 0 {
			return fmt.Errorf("no client has made the change %+v", e.Event)
		}
		unused = slices.Delete(unused, i, i+1)
	}
	return nil
}

// checkGaps tests that each acknowledged change between the first and the last mark was delivered.
func (w *Watch) checkGaps(changes []change) error {
	for _, c := range changes {
		due := c.Index > w.begin && c.Index <= w.end && slices.Contains(w.keys, c.Key)
		if due && !slices.ContainsFunc(w.events, func(e delivery) bool { return e.Event == c.Event }) {
			return fmt.Errorf("%+v is missing, though the watch came to index %d", c.Event, w.end)
		}
	}
	return nil
}
