package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// notReady returns the reason why this device must not take the lock.
func (v view) notReady() error {
	switch {
	case v.broken != nil:
		return v.broken
	case v.obstacle != nil && v.tenure == nil:
		return v.obstacle
	case v.full && v.hasOtherHolder(): // without a holder, a full disk is better than none
		return store.ErrFull
	case v.set == nil && v.setError != nil:
		return fmt.Errorf("it waits for the cluster: %w", v.setError)
	case v.set == nil:
		return errors.New("it waits for the cluster")
	case v.noFounder != nil:
		return v.noFounder
	case v.set.ID == "" && v.copy.ID != "" && !v.copy.Whole && v.filled:
		return takeover.ErrNoCopy // the rest of an earlier set must not found a new one
	}
	return takeover.Admit(*v.set, v.copy)
}

// foundingRefusal asks until the cluster answers, because a passing error would keep the device out until the set changes.
func (r *Replica) foundingRefusal(ctx context.Context, set api.DataSet) error {
	if set.ID != "" || r.RefuseFounding == nil {
		return nil
	}
	for {
		refusal, err := r.RefuseFounding(ctx)
		if err == nil {
			return refusal
		}
		if !clock.Sleep(ctx, retryPause) {
			return err
		}
	}
}

// Admit waits until this device may take the lock, and returns the ID of its data.
func (r *Replica) Admit(ctx context.Context, wait time.Duration) (id string, err error) {
	for deadline := time.Now().Add(wait); ; {
		v, changed := r.readView()
		err := v.notReady()
		left := time.Until(deadline)
		switch {
		case v.set == nil:
			left = max(left, callTimeout-time.Since(r.created))
		case err == nil && v.set.ID == "" && !v.filled && time.Since(r.created) < emptyDelay:
			left = emptyDelay - time.Since(r.created)
		case err == nil && v.yielding.holdsBack(v.set, time.Now()):
			err = v.yielding.cause
			left = min(left, max(time.Until(v.yielding.until), time.Millisecond))
		case err == nil:
			return v.set.ID, nil
		}
		if left <= 0 || ctx.Err() != nil {
			return "", cmp.Or(ctx.Err(), err)
		}
		pause(ctx, left, changed)
	}
}

// A person may start the program on the last holder before that device has the lock. Take then finds it frozen, with
// its folders open.

var errNotLastHolder = errors.New("the program has last run on another device")

func (r *Replica) hasProcess() bool { return len(r.Program.Processes()) > 0 }

// AdmitStarted returns the reason why such a program cannot go on with the folders of this device.
func (r *Replica) AdmitStarted(ctx context.Context) error {
	var refusal error
	err := r.withStorePreempting(ctx, func(s *store.Store) error {
		refusal = r.admitStarted(ctx, s)
		return nil
	})
	if errors.Is(err, errHolding) { // the tenure judges a start
		return nil
	}
	return errors.Join(err, refusal)
}

// admitStarted refuses folders that would change under the program. It also refuses one that was not mounted at its start,
// unless no standby has anything better.
func (r *Replica) admitStarted(ctx context.Context, s *store.Store) error {
	if v := s.Copy().Version; s.Behind() || (!s.Sealed() && v != v.Live()) {
		return errNotLastHolder
	}
	if !s.Sealed() && !s.Copy().Whole {
		return takeover.ErrNoCopy
	}
	if !r.hasProcess() {
		return nil
	}
	err := s.Rebind(ctx, store.Restart{At: r.Program.Started()})
	if !errors.Is(err, store.ErrVacant) {
		return err
	}
	if v, _ := r.readView(); v.set != nil && len(v.set.Current) < 2 {
		return nil
	}
	return errors.Join(err, s.MarkStartedEmpty(err))
}

// Continues returns the reason why a pinned Take with this token could not start without the cluster, or nil.
func (r *Replica) Continues(token uint64) error {
	switch v, _ := r.readView(); {
	case v.tenure != nil:
		return nil
	case v.broken != nil:
		return v.broken
	case !v.copy.Whole:
		return takeover.ErrNoCopy
	case v.copy.Version.Token != token:
		return takeover.ErrBehind
	}
	return nil
}

// fitness tells a new holder whether this device would run the program if it got the lock.
func (r *Replica) fitness(v view) takeover.Fitness {
	switch {
	case v.closing:
		return takeover.Unfit
	case v.opening():
		return takeover.Pending
	case v.broken != nil || v.obstacle != nil || (v.failedOn != nil && *v.failedOn == v.copy.Version):
		return takeover.Unfit
	case v.tenure != nil && v.tenure.failed() != nil:
		return takeover.Unfit
	case v.set == nil:
		return takeover.Pending
	}
	return r.Program.Standing().Fitness
}

// yielding is the last time that this device has left the lock to another one.
type yielding struct {
	cause    error
	revision uint64 // of the set; a new holder changes it
	until    time.Time
}

// holdsBack reports whether the turn of the other device still lasts.
func (y yielding) holdsBack(set *api.DataSet, now time.Time) bool {
	return set != nil && set.Revision <= y.revision && now.Before(y.until)
}

// goesOn reports whether this device is between two turns that it gives. It needs a moment for each new decision.
func (y yielding) goesOn(set *api.DataSet, now time.Time) bool {
	return y.holdsBack(set, now.Add(-takeover.TurnLength))
}

// decide applies the rules of package takeover, and begins the turn of a device that goes first. The caller holds disk.
func (r *Replica) decide(set api.DataSet, own takeover.Copy, peers map[string]takeover.Peer, members []api.Member) ([]string, error) {
	v, _ := r.readView()
	if r.turns == nil || v.yielding.revision != set.Revision {
		r.turns = takeover.Turns{}
	}
	current, err := takeover.Decide(set, own, peers, r.turns)
	if yield, ok := errors.AsType[takeover.Yield](err); ok {
		r.turns.Give(yield)
	}
	if err == nil {
		err = takeover.ColdStart{Age: time.Since(v.joined), KnowsHolder: v.knowsHolder(), Members: members}.Check(set, peers)
	}
	if errors.Is(err, takeover.ErrYield) {
		r.update(func(v *view) { v.yielding = yielding{err, set.Revision, time.Now().Add(takeover.TurnLength)} })
	}
	return current, err
}
