package app

import (
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// A program hands a small state to its agent after each of its commands. The agent outlives the program,
// however that ends, and stores the state. So edited code does not have to repeat those commands. In place
// of a large state it may hand over a seal: a checksum with which a replay can check its outcome.
const (
	// holdTime lets the commands of one action share a checkpoint.
	holdTime = time.Second
	// holdPace is the time between two such checkpoints of a running program, for each started page of the
	// state. It bounds the wear to about 100 MB a day.
	holdPace  = 10 * time.Second
	pageBytes = 4096
)

// heldKey names the programs of this device that share a slot. build is empty for those without a record.
type heldKey struct{ name, build string }

// heldKind tells what becomes of the data that a program has handed over.
type heldKind int

const (
	heldCheckpoint heldKind = iota
	heldCommand
	heldSeal // goes into the record of the writer
)

// heldState is the newest state that a program of this device has handed over.
type heldState struct {
	heldKey
	kind    heldKind
	at      object.Position
	born    raft.Index
	data    []byte
	process int32 // that has handed it over
}

// outranks reports whether another state tells nothing new.
func (s *heldState) outranks(other *heldState) bool {
	isWorthAsMuch := s.kind == heldCheckpoint || other.kind != heldCheckpoint
	return s.at.Lineage == other.at.Lineage && s.at.Number >= other.at.Number && isWorthAsMuch
}

// pace returns the time after this state until the next one of a running program is stored.
func (s *heldState) pace() time.Duration { return time.Duration(1+len(s.data)/pageBytes) * holdPace }

// heldSlot is what the agent knows about the held states of one heldKey.
type heldSlot struct {
	state   *heldState // nil: it is stored
	due     time.Time  // of state
	oldest  uint64     // the number of the first outcome that waits with it
	rested  time.Time  // the earliest time for the next checkpoint of a running program
	hurried time.Time  // when a program has last ended
	streams int
	// complete says that a writer has handed over all that its callers have seen, and that its record does not tell so yet.
	complete bool
}

// nextDue returns when a state is to be stored that has arrived now.
func (s *heldSlot) nextDue(now time.Time) time.Time {
	soon := now.Add(holdTime)
	if soon.After(s.rested) || now.Before(s.hurried.Add(holdTime)) {
		return soon
	}
	return s.rested
}

// heldStates keeps at most one state for each heldKey. The limits on objects, streams and writers bound those.
type heldStates struct {
	changed chan struct{} // has room for one signal
	storing chan struct{} // one slot

	mu     sync.Mutex
	slots  map[heldKey]*heldSlot
	closed bool // the agent stops, and takes no further outcome
}

func newHeldStates() *heldStates {
	return &heldStates{changed: make(chan struct{}, 1), storing: make(chan struct{}, 1), slots: map[heldKey]*heldSlot{}}
}

// slot creates the slot if necessary. The caller holds mu.
func (h *heldStates) slot(key heldKey) *heldSlot {
	if h.slots[key] == nil {
		h.slots[key] = &heldSlot{}
	}
	return h.slots[key]
}

// ends reports whether the record of a writer is to say that it has ended. The caller holds mu.
func (h *heldStates) ends(s *heldSlot) bool { return s.complete && (s.streams == 0 || h.closed) }

// hasWork is for a caller that holds mu.
func (h *heldStates) hasWork(s *heldSlot) bool { return s.state != nil || h.ends(s) }

// hold keeps a state, unless a later one is kept.
func (h *heldStates) hold(state *heldState, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(state.heldKey)
	switch {
	case slot.state == nil:
		slot.due = slot.nextDue(now)
		slot.oldest = state.at.Number
		acquire(h.changed)
	case slot.state.outranks(state):
		return
	}
	slot.state = state
}

// setComplete notes whether a writer has handed over all that its callers have seen. It fails after close.
func (h *heldStates) setComplete(key heldKey, complete bool) (ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	slot := h.slot(key)
	slot.complete = complete
	if h.ends(slot) {
		acquire(h.changed)
	}
	return true
}

// close ends the writers whose programs outlive the agent.
func (h *heldStates) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
}

func (h *heldStates) isClosed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closed
}

// enter counts a stream.
func (h *heldStates) enter(key heldKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.slot(key).streams++
}

// following returns the builds that have a stream of an object.
func (h *heldStates) following(name string) (builds []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, slot := range h.slots {
		if key.name == name && key.build != "" && slot.streams > 0 {
			builds = append(builds, key.build)
		}
	}
	slices.Sort(builds)
	return builds
}

// leave makes the state of a stream due now, and one that is still in the socket soon.
func (h *heldStates) leave(key heldKey, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	slot.streams--
	slot.due = now
	slot.hurried = now
	acquire(h.changed)
}

// drop forgets the states of an object that one process has handed over.
func (h *heldStates) drop(name string, process int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, slot := range h.slots {
		if key.name == name && slot.state != nil && slot.state.process == process {
			slot.state = nil
		}
	}
}

// next returns the slot that is due first, if there is one. It forgets the slots that limit nothing any more.
func (h *heldStates) next(now time.Time) (first heldKey, due time.Time, found bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, slot := range h.slots {
		switch {
		case h.hasWork(slot) && (!found || slot.due.Before(due)):
			first = key
			due = slot.due
			found = true
		case !h.hasWork(slot) && slot.streams == 0 && now.After(slot.rested):
			delete(h.slots, key)
		}
	}
	return first, due, found
}

// postpone reports whether the state of a running program waits for another pace, because another device has stored
// the commands up to a number meanwhile. So the programs of all devices together wear the cards like one.
func (h *heldStates) postpone(key heldKey, stored uint64, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	isHurried := slot.streams == 0 || !slot.due.After(slot.hurried)
	if slot.state == nil || isHurried || stored < slot.oldest || stored >= slot.state.at.Number {
		return false
	}
	slot.oldest = stored + 1
	slot.due = now.Add(slot.state.pace())
	return true
}

// withWork returns the slots of an object that have something to store.
func (h *heldStates) withWork(name string) (keys []heldKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, slot := range h.slots {
		if key.name == name && h.hasWork(slot) {
			keys = append(keys, key)
		}
	}
	return keys
}

// work returns what a slot has to store. The state may be nil.
func (h *heldStates) work(key heldKey) (state *heldState, ends bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	return slot.state, h.ends(slot)
}

// attempt is how storing the work of a slot has ended.
type attempt int

const (
	attemptStored  attempt = iota
	attemptRefused         // for good
	attemptFailed          // it is tried again soon
)

// tried notes an attempt to store the work of a slot.
func (h *heldStates) tried(key heldKey, state *heldState, ends bool, outcome attempt, began, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	if outcome == attemptFailed {
		slot.due = now.Add(holdTime)
		return
	}
	if state != nil {
		slot.rested = now.Add(state.pace())
		slot.oldest = state.at.Number + 1
	}
	if slot.state == state {
		slot.state = nil
		slot.complete = slot.complete && !ends && outcome == attemptStored
	}
	if slot.hurried.Before(began) {
		slot.due = slot.nextDue(now)
	}
}
