package app

import (
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// A program hands a small state to its agent after each of its commands. The agent outlives the program, however the
// program ends, and stores the state. So edited code does not have to replay those commands. In place of a large state
// the program may hand over a seal, which is a checksum with which a replay can check its outcome.
const (
	// holdTime is how long the state of a running program usually waits at least, so that the commands of one action
	// share a checkpoint.
	holdTime = time.Second
	// holdPace is the time between two checkpoints of a running program, for each started page of the state. It bounds
	// the wear to about 100 MB a day.
	holdPace  = 10 * time.Second
	pageBytes = 4096
)

// heldKey names the programs of this device that share a heldSlot. build is empty for programs without a writer's
// record.
type heldKey struct{ name, build string }

// heldKind tells what becomes of the data that a program has handed over.
type heldKind int

const (
	// heldCheckpoint data is stored as the checkpoint of the object.
	heldCheckpoint heldKind = iota
	// heldCommand data is appended to the object as a command.
	heldCommand
	// heldSeal data is stored in the record of the writer.
	heldSeal
)

// heldState is the newest state that a program of this device has handed over.
type heldState struct {
	heldKey
	kind heldKind
	at   object.Position
	born raft.Index
	data []byte
	// process is the ID of the process that has handed the state over.
	process int32
}

// outranks reports whether s makes another state unnecessary. Only a checkpoint can replace a checkpoint.
func (s *heldState) outranks(other *heldState) bool {
	isWorthAsMuch := s.kind == heldCheckpoint || other.kind != heldCheckpoint
	return s.at.Lineage == other.at.Lineage && s.at.Number >= other.at.Number && isWorthAsMuch
}

// pace returns how long the next state of a running program waits after this state was stored.
func (s *heldState) pace() time.Duration { return time.Duration(1+len(s.data)/pageBytes) * holdPace }

// heldSlot is what the agent knows about the held states of one heldKey.
type heldSlot struct {
	// state waits to be stored, or is nil. hold sets it, and noteStoreResult and drop clear it.
	state *heldState
	// due is when the work of the slot is to be done.
	due time.Time
	// oldest is the number of the first command whose outcome waits with state.
	oldest uint64
	// pacedUntil is the earliest time for the next checkpoint of a running program.
	pacedUntil time.Time
	// streamEndedAt is when a stream last ended, which is how the agent learns that a program has ended.
	streamEndedAt time.Time
	// streams counts the open streams of the slot's programs.
	streams int
	// complete means that a writer has handed over all outcomes that its callers have seen, and that its record does
	// not say so yet. setComplete sets it. noteStoreResult clears it when the record has ended or the state was
	// refused.
	complete bool
}

// nextDue returns when a state that arrives now is to be stored.
func (s *heldSlot) nextDue(now time.Time) time.Time {
	soon := now.Add(holdTime)
	// A state that arrives just after a stream has ended is not paced, because it may be the last state of that
	// program.
	if soon.After(s.pacedUntil) || now.Before(s.streamEndedAt.Add(holdTime)) {
		return soon
	}
	return s.pacedUntil
}

// heldStates keeps at most one state for each heldKey. The limits on objects, streams and writers bound the number of
// keys.
type heldStates struct {
	// changed wakes storeWhenDue, and has room for one signal.
	changed chan struct{}
	// storing is a mutex that can be awaited with a context. See awaitTurnToStore.
	storing chan struct{}

	mu    sync.Mutex
	slots map[heldKey]*heldSlot
	// closed means that the agent stops, and takes no further outcome from writers.
	closed bool
}

func newHeldStates() *heldStates {
	return &heldStates{changed: make(chan struct{}, 1), storing: make(chan struct{}, 1), slots: map[heldKey]*heldSlot{}}
}

// slot returns the slot of a key, and creates it if necessary. The caller holds mu.
func (h *heldStates) slot(key heldKey) *heldSlot {
	if h.slots[key] == nil {
		h.slots[key] = &heldSlot{}
	}
	return h.slots[key]
}

// ends reports whether the record of a writer is to say that it has ended. The caller holds mu.
func (h *heldStates) ends(s *heldSlot) bool { return s.complete && (s.streams == 0 || h.closed) }

// hasWork reports whether a slot has a state to store or a record to end. The caller holds mu.
func (h *heldStates) hasWork(s *heldSlot) bool { return s.state != nil || h.ends(s) }

// hold keeps a state, unless the slot's present state outranks it.
func (h *heldStates) hold(state *heldState, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(state.heldKey)
	switch {
	// Only the first waiting state sets the due time. Otherwise a busy program would put off the write for ever.
	case slot.state == nil:
		slot.due = slot.nextDue(now)
		slot.oldest = state.at.Number
		acquire(h.changed)
	case slot.state.outranks(state):
		return
	}
	slot.state = state
}

// setComplete notes whether a writer has handed over all outcomes that its callers have seen. It fails after close.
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

// close lets the records of complete writers end, although their programs outlive the agent.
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

// leave notes the end of a stream. The slot's state becomes due at once, and a state that is still in the socket will
// be due after holdTime.
func (h *heldStates) leave(key heldKey, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	slot.streams--
	slot.due = now
	slot.streamEndedAt = now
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

// next returns the slot that is due first, if any slot has work. It forgets idle slots once their pace has run out.
func (h *heldStates) next(now time.Time) (first heldKey, due time.Time, found bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, slot := range h.slots {
		switch {
		case h.hasWork(slot) && (!found || slot.due.Before(due)):
			first = key
			due = slot.due
			found = true
		case !h.hasWork(slot) && slot.streams == 0 && now.After(slot.pacedUntil):
			delete(h.slots, key)
		}
	}
	return first, due, found
}

// postpone delays the state of a running program by another pace, and reports whether it did. It does so if another
// device has meanwhile stored some of the waiting outcomes. The argument stored is the number of the newest command
// whose outcome the cluster has. So the programs of all devices together wear the cards no more than one program does.
func (h *heldStates) postpone(key heldKey, stored uint64, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	mayHaveEnded := slot.streams == 0 || !slot.due.After(slot.streamEndedAt)
	if slot.state == nil || mayHaveEnded || stored < slot.oldest || stored >= slot.state.at.Number {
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

// storeResult is how an attempt to store the work of a slot has ended.
type storeResult int

const (
	storeSucceeded storeResult = iota
	// storeRefused is final, and the state is dropped.
	storeRefused
	// After storeFailed, the work is tried again after holdTime.
	storeFailed
)

// noteStoreResult records an attempt to store the work of a slot. state and ends are what work returned for the
// attempt.
func (h *heldStates) noteStoreResult(key heldKey, state *heldState, ends bool, outcome storeResult, began, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slot(key)
	if outcome == storeFailed {
		slot.due = now.Add(holdTime)
		return
	}
	if state != nil {
		slot.pacedUntil = now.Add(state.pace())
		slot.oldest = state.at.Number + 1
	}
	// A newer state may have arrived during the attempt, and must stay.
	if slot.state == state {
		slot.state = nil
		slot.complete = slot.complete && !ends && outcome == storeSucceeded
	}
	// If a stream has ended during the attempt, the slot stays due at once.
	if slot.streamEndedAt.Before(began) {
		slot.due = slot.nextDue(now)
	}
}
