package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

func intentOf(c chooseRequest, set api.DataSet) origin.Intent {
	intent := origin.Intent{ID: c.NewID, OldID: c.OldID, Point: c.Point, Force: c.Force, At: time.Now()}
	if set.Recovered { // the set may be outdated
		return intent
	}
	// A holder has the newest data, and the standbys may lack its last changes.
	if slices.Contains(set.Current, set.Holder) {
		intent.Former = []string{set.Holder}
	}
	for _, device := range set.Current {
		if device != set.Holder {
			intent.Former = append(intent.Former, device)
		}
	}
	return intent
}

// intent returns the choice that has made the data with this ID.
func (v view) intent(id string) (origin.Intent, bool) {
	i := slices.IndexFunc(v.intents, func(i origin.Intent) bool { return i.ID == id })
	if i < 0 {
		return origin.Intent{}, false
	}
	return v.intents[i], true
}

// owedChoice returns a choice that the cluster has committed, and that the folders do not have yet.
func (v view) owedChoice() (_ origin.Intent, owed bool) {
	if v.set == nil || v.copy.ID == v.set.ID || !slices.Equal(v.set.Current, []string{v.set.Device}) {
		return origin.Intent{}, false
	}
	return v.intent(v.set.ID)
}

// apply gives the folders the chosen data. It calls commit when all is prepared, and before it changes a file.
func apply(ctx context.Context, s *store.Store, intent origin.Intent, commit func() error) error {
	if intent.Point != 0 {
		if err := s.Restore(ctx, intent.Point, intent.ID, commit); err != nil {
			return err
		}
		return s.Adopt(ctx, intent.ID)
	}
	if err := s.Checkpoint(ctx); err != nil {
		return err
	}
	if !intent.Force && !usable(s.Copy(), s.Filled()) {
		return takeover.ErrNoCopy
	}
	if err := commit(); err != nil {
		return err
	}
	if err := s.MergeEdits(ctx); err != nil {
		return err
	}
	return s.Adopt(ctx, intent.ID)
}

// finishChoice carries out a choice that was interrupted after its commit. If that fails, the service goes back
// to the old data.
func (r *Replica) finishChoice(ctx context.Context, intent origin.Intent) error {
	failure := r.applyCommitted(ctx, intent)
	if failure == nil || errors.Is(failure, context.Canceled) {
		return failure
	}
	r.Log("the chosen data cannot be put in place, so the service goes back to the data from before: %v", failure)
	if err := r.takeBack(ctx, intent); err != nil {
		return fmt.Errorf("%w; go back to the data from before: %w", failure, err)
	}
	return nil
}

func (r *Replica) applyCommitted(ctx context.Context, intent origin.Intent) error {
	r.chosen.Store(intent.Point)
	defer r.chosen.Store(0)
	return r.withStorePreempting(ctx, func(s *store.Store) error {
		if s.Copy().ID == intent.ID { // the command itself has done it meanwhile
			return nil
		}
		return apply(ctx, s, intent, func() error { return nil })
	})
}

// takeBack chooses the copy of the first device that has the data from before a choice.
func (r *Replica) takeBack(ctx context.Context, intent origin.Intent) error {
	set, err := r.Agent.Data(ctx, r.Name, "")
	if err != nil {
		return err
	}
	copies, err := Copies(ctx, r.Agent, r.Name)
	if err != nil {
		return err
	}
	failure := errors.New("no device is known to have it")
	for _, device := range intent.Former {
		back := chooseRequest{OldID: intent.ID, NewID: nextID(intent.OldID, device, copies)}
		if device == set.Device {
			failure = r.carryOut(ctx, back)
		} else {
			answer, err := callWithRetry[outcome](ctx, r.Agent, r.Name, topicChoose, device, back)
			failure = cmp.Or(err, answer.err())
		}
		if failure == nil {
			break
		}
	}
	return failure
}
