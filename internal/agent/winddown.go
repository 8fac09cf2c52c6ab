package agent

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// handoverTimeout covers an election on cards that need a second for each flush.
	handoverTimeout = 6 * time.Second
	// renewalTimeout covers the pause between two renewals at the default TTL.
	renewalTimeout = 1300 * time.Millisecond
	renewalPoll    = 20 * time.Millisecond
	// heldTimeout covers the two commits of a checkpoint on such cards.
	heldTimeout = 3 * time.Second
)

// afterWindDown returns a context that ends when ctx has ended and windDown has returned.
func (a *agent) afterWindDown(ctx context.Context) (context.Context, context.CancelFunc) {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	forget := context.AfterFunc(ctx, func() {
		defer stop()
		a.storeHeldStates(running)
		a.windDown(running)
	})
	return running, func() {
		forget()
		stop()
	}
}

func (a *agent) storeHeldStates(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	a.socket.StoreHeldStates(ctx)
}

// windDown leaves the programs of this device fresh leases for a restart of the agent. On a slow card, one
// lease does not last for both an election and the flushes of a restart.
func (a *agent) windDown(ctx context.Context) {
	d := a.current()
	held, _ := a.locks.RenewedSince(time.Now().Add(-handoverTimeout))
	if d == nil || held == 0 {
		return
	}
	d.hurried.Store(true)
	handover, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	if d.server.SaveCommit(handover) != nil {
		return
	}
	st, err := d.server.Status(handover)
	if err != nil || st.Leader == "" {
		return
	}
	if st.Role == raft.Leader {
		_, _ = d.server.Transfer(handover, "") // after an error, the server tries again when it stops
	}
	if d.server.PlainBarrier(handover) != nil {
		return
	}
	for began := time.Now(); time.Since(began) < renewalTimeout; <-time.After(renewalPoll) {
		if _, renewed := a.locks.RenewedSince(began); renewed >= held {
			return
		}
	}
}
