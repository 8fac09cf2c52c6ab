package replica

import (
	"context"
	"errors"

	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
)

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
	if v, _ := r.look(); v.set != nil && len(v.set.Current) < 2 {
		return nil
	}
	return errors.Join(err, s.MarkStartedEmpty(err))
}
