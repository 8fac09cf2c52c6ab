package lock

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// cutOff is a device whose proposals wait for a leader that never comes.
type cutOff struct{ *cluster }

func (cutOff) Propose(ctx context.Context, _ []byte) (envelope.Result, error) {
	<-ctx.Done()
	return envelope.Result{}, raft.ErrNoLeader
}

func TestAcquireWithoutALeader(t *testing.T) {
	const timeout = 100 * time.Millisecond
	noLeader := func() bool { return true }
	testenv.Bubble(t, func(t *testing.T) {
		for _, r := range []Request{
			{Name: "~session"},
			{Name: "proposed", Priority: High, NoLeader: noLeader},
			{Name: "delayed", Priority: Low, NoLeader: noLeader},
		} {
			c := newCluster()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			_, err := NewAgent(&c.locks.State, cutOff{c}, attic, 1, time.Second).Acquire(ctx, r)
			cancel()
			if took := time.Since(c.began); !errors.Is(err, raft.ErrNoLeader) || took != timeout {
				t.Errorf("%s: after %v: %v", r.Name, took, err)
			}
		}
	})
}
