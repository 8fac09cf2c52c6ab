package app

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// A program hands a small state to its agent after each of its commands. The agent outlives the program,
// however that ends, and stores the state. So edited code does not have to repeat those commands. In place
// of a large state it may hand over a seal: a command with which a replay can check its outcome.
const (
	// holdTime lets the commands of one action share a checkpoint.
	holdTime = time.Second
	// holdPace is the time between two such checkpoints of a running program, for each started page of the
	// state. It bounds the wear to about 100 MB a day.
	holdPace  = 10 * time.Second
	pageBytes = 4096
)

// heldState is the newest state that a program of this device has handed over.
type heldState struct {
	name string
	at   object.Position
	born raft.Index
	data []byte
	seal bool // data is a command
}

// pace returns the time after this state until the next one of a running program is stored.
func (s *heldState) pace() time.Duration { return time.Duration(1+len(s.data)/pageBytes) * holdPace }

// heldSlot is what the agent knows about the held states of one object.
type heldSlot struct {
	state   *heldState // nil: it is stored
	due     time.Time  // of state
	rested  time.Time  // the earliest time for the next checkpoint of a running program
	hurried time.Time  // when a program has last ended
}

// nextDue returns when a state is to be stored that has arrived now.
func (s *heldSlot) nextDue(now time.Time) time.Time {
	soon := now.Add(holdTime)
	if soon.After(s.rested) || now.Before(s.hurried.Add(holdTime)) {
		return soon
	}
	return s.rested
}

// heldStates keeps at most one state for each object.
type heldStates struct {
	changed chan struct{} // has room for one signal
	storing chan struct{} // one slot

	mu    sync.Mutex
	slots map[string]*heldSlot
}

func newHeldStates() *heldStates {
	return &heldStates{changed: make(chan struct{}, 1), storing: make(chan struct{}, 1), slots: map[string]*heldSlot{}}
}

// hold keeps a state, unless a later one is kept.
func (h *heldStates) hold(state *heldState, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slots[state.name]
	if slot == nil {
		slot = &heldSlot{}
		h.slots[state.name] = slot
	}
	switch {
	case slot.state == nil:
		slot.due = slot.nextDue(now)
		acquire(h.changed)
	case slot.state.at.Lineage == state.at.Lineage && slot.state.at.Number >= state.at.Number && (state.seal || !slot.state.seal):
		return
	}
	slot.state = state
}

// hurry makes the state of an object due now, and one that is still in the socket soon.
func (h *heldStates) hurry(name string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if slot := h.slots[name]; slot != nil {
		slot.due = now
		slot.hurried = now
		acquire(h.changed)
	}
}

// drop forgets the state of an object.
func (h *heldStates) drop(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.slots, name)
}

// next returns the state that is due first, or nil. It forgets the slots that limit nothing any more.
func (h *heldStates) next(now time.Time) (state *heldState, due time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, slot := range h.slots {
		switch {
		case slot.state == nil && now.After(slot.rested):
			delete(h.slots, name)
		case slot.state != nil && (state == nil || slot.due.Before(due)):
			state = slot.state
			due = slot.due
		}
	}
	return state, due
}

// of returns the state of an object, or nil.
func (h *heldStates) of(name string) *heldState {
	h.mu.Lock()
	defer h.mu.Unlock()
	if slot := h.slots[name]; slot != nil {
		return slot.state
	}
	return nil
}

// tried notes an attempt to store a state. Unless that has settled it, the state is tried again soon.
func (h *heldStates) tried(state *heldState, began, now time.Time, settled bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := h.slots[state.name]
	if slot == nil {
		return // it was dropped meanwhile
	}
	if !settled {
		slot.due = now.Add(holdTime)
		return
	}
	slot.rested = now.Add(state.pace())
	switch {
	case slot.state == state:
		slot.state = nil
	case slot.hurried.Before(began):
		slot.due = slot.nextDue(now)
	}
}

// storeWhenDue stores the held states until ctx ends.
func (s *Server) storeWhenDue(ctx context.Context) {
	for ctx.Err() == nil {
		var timer <-chan time.Time
		state, due := s.held.next(time.Now())
		if state != nil {
			timer = time.After(time.Until(due))
		}
		select {
		case <-timer:
			s.storeHeld(ctx, state.name)
		case <-s.held.changed:
		case <-ctx.Done():
		}
	}
}

// StoreHeldStates stores the states that programs have handed over, or gives up when ctx ends. The agent
// calls it before it stops.
func (s *Server) StoreHeldStates(ctx context.Context) {
	if s.Objects == nil {
		return
	}
	for _, o := range s.Objects.State.List() {
		s.storeHeld(ctx, o.Name)
	}
}

// storeHeld makes one attempt to store the held state of an object. A failure loses no command.
func (s *Server) storeHeld(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if s.held.of(name) == nil {
		return
	}
	select {
	case s.held.storing <- struct{}{}:
		defer release(s.held.storing)
	case <-ctx.Done():
		return
	}
	began := time.Now()
	state := s.held.of(name)
	if state == nil {
		return
	}
	err := s.storeUnlessCovered(ctx, state)
	var refusal *failure
	s.held.tried(state, began, time.Now(), err == nil || errors.As(err, &refusal))
}

func (s *Server) storeUnlessCovered(ctx context.Context, state *heldState) error {
	o, _, _ := s.Objects.State.Get(state.name)
	if state.seal {
		if o.Born != state.born || o.Checkpoint.Number >= state.at.Number {
			return nil
		}
		_, _, err := s.changeObject(ctx, state.name, object.Append(state.name, 0, state.data), s.submitOwn)
		return err
	}
	upload := object.NewUpload(state.name, state.born, state.at.Number, s.Objects.Self, state.data)
	if upload.CoveredBy(o) {
		return nil
	}
	return s.uploadCheckpoint(ctx, state.name, state.at.Number, upload, s.submitOwn)
}

// submitOwn commits a command of the agent itself, which may be repeated.
func (s *Server) submitOwn(ctx context.Context, data []byte) (envelope.Result, error) {
	command, err := envelope.Command("", 0, data)
	if err != nil {
		return envelope.Result{}, err
	}
	return s.Node.Propose(ctx, command)
}
