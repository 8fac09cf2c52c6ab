package app

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/edgeraft/edgeraft/app/object"
)

// storeWhenDue stores the held states until ctx ends.
func (s *Server) storeWhenDue(ctx context.Context) {
	for ctx.Err() == nil {
		var timer <-chan time.Time
		key, due, found := s.held.next(time.Now())
		if found {
			timer = time.After(spread(time.Until(due)))
		}
		select {
		case <-timer:
			if !s.held.postpone(key, s.recordedUpTo(key.name), time.Now()) {
				s.storeSlot(ctx, key)
			}
		case <-s.held.changed:
		case <-ctx.Done():
		}
	}
}

// spread lengthens a wait at random, so that only one of the agents that hold the same state writes it.
func spread(wait time.Duration) time.Duration {
	if wait <= 0 {
		return 0
	}
	return wait + rand.N(holdTime/2)
}

// StoreHeldStates stores the states that programs have handed over, or gives up when ctx ends. The agent
// calls it before it stops. Writers can hand over nothing afterwards.
func (s *Server) StoreHeldStates(ctx context.Context) {
	if s.Objects == nil {
		return
	}
	s.held.close()
	for _, o := range s.Objects.State.List() {
		s.storeHeld(ctx, o.Name)
	}
}

// storeHeld makes one attempt to store the held states of an object. A failure loses no command.
func (s *Server) storeHeld(ctx context.Context, name string) {
	for _, key := range s.held.withWork(name) {
		s.storeSlot(ctx, key)
	}
}

func (s *Server) storeSlot(ctx context.Context, key heldKey) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if s.awaitTurnToStore(ctx) != nil {
		return
	}
	defer release(s.held.storing)
	began := time.Now()
	state, ends := s.held.work(key)
	err := s.storeWork(ctx, key, state, ends)
	outcome := attemptStored
	if _, refused := errors.AsType[*failure](err); refused {
		outcome = attemptRefused
	} else if err != nil {
		outcome = attemptFailed
	}
	s.held.tried(key, state, ends, outcome, began, time.Now())
}

// awaitTurnToStore acquires held.storing, which keeps the changes to a record in order.
func (s *Server) awaitTurnToStore(ctx context.Context) error {
	select {
	case s.held.storing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// storeWork ends the record of a writer only after its state is stored.
func (s *Server) storeWork(ctx context.Context, key heldKey, state *heldState, ends bool) error {
	o, exists, _ := s.Objects.State.Get(key.name)
	if !exists {
		return nil
	}
	if state != nil && state.born != o.Born {
		return s.objectRefusal(key.name, object.Absent)
	}
	if state != nil {
		if err := s.storeUnlessCovered(ctx, &o, state, ends); err != nil {
			return err
		}
	}
	if ends {
		return s.endWriter(ctx, key)
	}
	return nil
}

func (s *Server) storeUnlessCovered(ctx context.Context, o *object.Object, state *heldState, ends bool) error {
	if state.kind == heldCheckpoint {
		upload := object.NewUpload(o.Name, o.Born, state.at.Number, s.Objects.Self, state.data)
		if upload.CoveredBy(*o) {
			return nil
		}
		return s.uploadCheckpoint(ctx, o.Name, state.at.Number, upload, s.cluster.submitOwn)
	}
	if o.Checkpoint.Number >= state.at.Number {
		return nil
	}
	if state.kind == heldSeal {
		return s.storeSeal(ctx, o, state, ends)
	}
	_, _, err := s.changeObject(ctx, o.Name, object.Append(o.Name, 0, state.data), s.cluster.submitOwn)
	return err
}
