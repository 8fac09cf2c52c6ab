package replica

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/store"
)

// A person may edit the folders of the last holder until the instant of the next start. So that device looks at them
// once more for each new holder, while the new holder looks at its own.
const (
	// lookAnswer is the time for which a question waits for that look. It is well below peerTimeout.
	lookAnswer = 300 * time.Millisecond
	// lookLimit is the time for which a new holder repeats its question.
	lookLimit = 30 * time.Second
)

// Asked reports whether a new holder has asked this device for its copy, and may be waiting for it to take over.
func (r *Replica) Asked() bool {
	v, _ := r.look()
	return v.askedToLook != 0
}

// owesLook returns the token of a new holder for which this device has not looked at its folders yet, or 0.
func (v view) owesLook() (token uint64) {
	token = v.askedToLook
	if v.hasOtherHolder() {
		token = max(token, v.set.Token)
	}
	// A folder that was missing at the last look may have been put back.
	mayBeNewest := v.sealed || (v.broken != nil && !v.opening())
	if v.tenure != nil || !mayBeNewest || token <= v.lookedFor {
		return 0
	}
	return token
}

func (s *standby) lookFor(ctx context.Context, token uint64) error {
	err := s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error { return st.Verify(ctx) })
	s.update(func(v *view) { v.lookedFor = token })
	return err
}

// awaitLook returns the view after the look for a new holder, unless that takes too long.
func (r *Replica) awaitLook(ctx context.Context, token uint64) (_ view, looking bool) {
	ctx, cancel := context.WithTimeout(ctx, lookAnswer)
	defer cancel()
	r.update(func(v *view) { v.askedToLook = max(v.askedToLook, token) })
	for {
		v, changed := r.look()
		if looking = v.owesLook() != 0; !looking || ctx.Err() != nil {
			return v, looking
		}
		await(ctx, nil, changed)
	}
}
