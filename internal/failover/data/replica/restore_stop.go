package replica

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// The commit of a choice takes the lock from the holder, which must then kill its program. So the chosen device first has
// the holder stop in order and send its last version. The holder keeps the lock for as long as that request is repeated.

// haltLapse is the silence after which either side goes on without the other.
const haltLapse = 10 * time.Second

var errChoosing = errors.New("stopping for `data use` or `data import`")

// haltRequest asks a holder to stop the program, and to let no other device start it.
type haltRequest struct {
	ID   string `json:"id"`             // of the data that is to be replaced
	Done bool   `json:"done,omitempty"` // the choice has ended
}

type haltAnswer struct {
	Running bool `json:"running,omitempty"` // or the last version is still on its way
}

// chooseInOrder is choose, after the orderly end of a program that runs on another device.
func (r *Replica) chooseInOrder(ctx context.Context, from string, c chooseRequest) (outcome, error) {
	r.chosen.Store(c.Point)
	defer r.chosen.Store(0)
	set, err := r.Agent.Data(ctx, r.Name, "")
	if err != nil {
		return outcomeOf(err), nil
	}
	if c.Point != 0 && set.ID == c.OldID {
		_, _ = r.heal(ctx, c.Point, saved.Asked) // or the restore is refused for what the state lacks
	}
	if !displaces(c, set) {
		return r.choose(ctx, from, c)
	}
	if err := r.checkChoice(ctx, c); err != nil && !errors.Is(err, errHolding) {
		return outcomeOf(err), nil
	}
	asking, cancel := context.WithCancel(ctx)
	var task sync.WaitGroup
	defer task.Wait()
	defer cancel()
	stopped := make(chan struct{})
	task.Go(func() { r.keepHalted(asking, c, sync.OnceFunc(func() { close(stopped) })) })
	select {
	case <-stopped:
		return r.choose(ctx, from, c)
	case <-ctx.Done():
		return outcome{}, ctx.Err()
	}
}

// displaces reports whether a choice would take the lock from another device.
func displaces(c chooseRequest, set api.DataSet) bool {
	return set.ID == c.OldID && set.Holder != "" && set.Holder != set.Device && !set.Pinned
}

// checkChoice returns the refusals that are known beforehand, for which the program must not stop.
func (r *Replica) checkChoice(ctx context.Context, c chooseRequest) error {
	var refusal error
	err := r.withStorePreempting(ctx, func(s *store.Store) (err error) {
		switch {
		case c.Point != 0:
			refusal = s.Restorable(ctx, c.Point, saved.Standby)
		case !c.Force && !usable(s.Copy(), s.Filled()):
			refusal = takeover.ErrNoCopy
		}
		if refusal == nil && !c.Force {
			refusal, err = refuseDamage(ctx, s)
		}
		return err
	})
	return cmp.Or(err, refusal)
}

// keepHalted repeats the request until ctx ends. It calls stopped when no other device runs the program, or when the holder
// does not answer.
func (r *Replica) keepHalted(ctx context.Context, c chooseRequest, stopped func()) {
	var holder string // the last one that has answered
	for heard := time.Now(); ctx.Err() == nil; clock.Sleep(ctx, retryPause) {
		set, err := r.Agent.Data(ctx, r.Name, "")
		var answer haltAnswer
		if err == nil && displaces(c, set) {
			if answer, err = r.askToHalt(ctx, set.Holder, haltRequest{ID: c.OldID}); err == nil {
				holder = set.Holder
			}
		}
		if err == nil {
			heard = time.Now()
		}
		if (err == nil && !answer.Running) || time.Since(heard) >= haltLapse {
			stopped()
		}
	}
	if holder != "" {
		_, _ = r.askToHalt(context.WithoutCancel(ctx), holder, haltRequest{ID: c.OldID, Done: true}) // or the request lapses
	}
}

func (r *Replica) askToHalt(ctx context.Context, holder string, h haltRequest) (haltAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return call[haltAnswer](ctx, r.Agent, r.Name, topicHalt, holder, h)
}

// halt is the holder's side.
func (r *Replica) halt(_ context.Context, _ string, h haltRequest) (haltAnswer, error) {
	if h.Done {
		if r.lapse != nil {
			r.lapse.Reset(0)
		}
		return haltAnswer{}, nil
	}
	waits := r.lapse != nil && r.lapse.Reset(haltLapse)
	v, _ := r.readView()
	t := v.tenure
	if t == nil || t.offer.ID != h.ID {
		return haltAnswer{}, nil
	}
	// After a person's stop there is nothing to save, and a last version would bring their changes to the chosen copy.
	if !waits && t.awaitsPerson() {
		return haltAnswer{}, nil
	}
	t.locked(func() {
		if waits && t.restored != nil {
			return
		}
		done := make(chan struct{})
		r.lapse = time.AfterFunc(haltLapse, sync.OnceFunc(func() { close(done) }))
		t.leaving = errChoosing
		t.restored = done
	})
	return haltAnswer{Running: true}, nil
}
