package app

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/edgeraft/edgeraft/app/object"
)

// storeWhenDue stores the held states until ctx ends.
func (a *objectAPI) storeWhenDue(ctx context.Context) {
	for ctx.Err() == nil {
		var timer <-chan time.Time
		key, due, found := a.held.next(time.Now())
		if found {
			timer = time.After(spread(time.Until(due)))
		}
		select {
		case <-timer:
			if !a.held.postpone(key, a.recordedUpTo(key.name), time.Now()) {
				a.storeSlot(ctx, key)
			}
		case <-a.held.changed:
		case <-ctx.Done():
		}
	}
}

// spread lengthens a wait at random, so that usually only one of the agents that hold the same state writes it.
func spread(wait time.Duration) time.Duration {
	if wait <= 0 {
		return 0
	}
	return wait + rand.N(holdTime/2)
}

// closeHeld refuses further states from writers, and makes one attempt to store all that are held.
func (a *objectAPI) closeHeld(ctx context.Context) {
	if a.Objects == nil {
		return
	}
	a.held.close()
	for _, o := range a.Objects.State.List() {
		a.storeHeld(ctx, o.Name)
	}
}

// storeHeld makes one attempt to store the held states of an object. A failure loses no command.
func (a *objectAPI) storeHeld(ctx context.Context, name string) {
	for _, key := range a.held.withWork(name) {
		a.storeSlot(ctx, key)
	}
}

func (a *objectAPI) storeSlot(ctx context.Context, key heldKey) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if a.awaitTurnToStore(ctx) != nil {
		return
	}
	defer release(a.held.storing)
	began := time.Now()
	state, ends := a.held.work(key)
	err := a.storeWork(ctx, key, state, ends)
	outcome := storeSucceeded
	if _, refused := errors.AsType[*failure](err); refused {
		outcome = storeRefused
	} else if err != nil {
		outcome = storeFailed
	}
	a.held.noteStoreResult(key, state, ends, outcome, began, time.Now())
}

// awaitTurnToStore acquires held.storing, which keeps the changes to a writer's record in order. The caller releases
// it.
func (a *objectAPI) awaitTurnToStore(ctx context.Context) error {
	select {
	case a.held.storing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// storeWork stores a state, which may be nil. With ends, it also ends the record of the writer.
func (a *objectAPI) storeWork(ctx context.Context, key heldKey, state *heldState, ends bool) error {
	o, exists, _ := a.Objects.State.Get(key.name)
	if !exists {
		return nil
	}
	// The state belongs to an earlier object of the same name.
	if state != nil && state.born != o.Born {
		return a.refusal(key.name, object.Absent)
	}
	if state != nil {
		if err := a.storeUnlessCovered(ctx, &o, state, ends); err != nil {
			return err
		}
	}
	// The record ends only after the state is stored. Otherwise a power cut in between would lose outcomes without a
	// trace.
	if ends {
		return a.endWriter(ctx, key)
	}
	return nil
}

func (a *objectAPI) storeUnlessCovered(ctx context.Context, o *object.Object, state *heldState, ends bool) error {
	if state.kind == heldCheckpoint {
		upload := object.NewUpload(o.Name, o.Born, state.at.Number, a.Objects.Self, state.data)
		if upload.CoveredBy(*o) {
			return nil
		}
		return a.uploadCheckpoint(ctx, o.Name, state.at.Number, upload, a.cluster.submitOwn)
	}
	if o.Checkpoint.Number >= state.at.Number {
		return nil
	}
	if state.kind == heldSeal {
		return a.storeSeal(ctx, o, state, ends)
	}
	_, _, err := a.change(ctx, o.Name, object.Append(o.Name, 0, state.data), a.cluster.submitOwn)
	return err
}
