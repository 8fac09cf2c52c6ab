package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// AwaitStart waits until a device with an invitation runs, and until a program has founded its cluster
// of one device.
func (a *agent) AwaitStart(ctx context.Context) error {
	if a.current() == nil && !a.invited() {
		return nil
	}
	for _, step := range []<-chan struct{}{a.device.running, a.foundedAlone} {
		if err := a.awaitStep(ctx, step); err != nil {
			return err
		}
	}
	return nil
}

// errDiverged counts as a missing leader, so that programs treat it like any other outage of this device.
var errDiverged = fmt.Errorf("this device has changes that the cluster has lost, and needs `sudo edgeraft join --as-new`: %w", raft.ErrNoLeader)

// AwaitReplay waits until the state has all that this device knows to be committed. It needs no other device.
// It fails if the cluster has lost a part of that state.
func (a *agent) AwaitReplay(ctx context.Context) error {
	if a.current() == nil && !a.invited() {
		return nil
	}
	if err := a.awaitStep(ctx, a.device.running); err != nil {
		return err
	}
	server := a.current().server
	if server.Diverged() {
		return errDiverged
	}
	return a.awaitStep(ctx, server.Replayed())
}

func (a *agent) awaitStep(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done: // also if the device has been stopped since, as for a recovery
		return nil
	default:
	}
	select {
	case <-done:
		return nil
	case <-a.device.ended:
		return fmt.Errorf("this device did not start: %w", raft.ErrStopped)
	case <-ctx.Done():
		return fmt.Errorf("this device is starting: %w", raft.ErrNoLeader)
	}
}

// AwaitFounders waits until the devices of a program have founded their cluster, as Program.Propose does.
func (a *agent) AwaitFounders(ctx context.Context) error {
	d := a.current()
	if d == nil || !a.awaitsFounders.Load() {
		return nil
	}
	st, err := d.server.Status(ctx)
	if err != nil {
		return nil // the call itself meets the cause, and says what became of it
	}
	if !st.Cluster.IsZero() {
		a.awaitsFounders.Store(false)
		return nil
	}
	err = d.server.PlainBarrier(ctx)
	if errors.Is(err, raft.ErrNoLeader) {
		return fmt.Errorf("gave up waiting for the %d devices that found the cluster: %w", a.cfg.BootstrapExpect, raft.ErrNotFounded)
	}
	return err
}
