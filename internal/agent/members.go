package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// ChangeMember implements app.Node.
func (a *agent) ChangeMember(ctx context.Context, change raft.Change) error {
	d := a.current()
	if d == nil {
		return a.errNotUp("change the membership")
	}
	var err error
	switch {
	case change.Kind == raft.Demote:
		return a.demote(ctx, d, change.ID)
	case change.Kind == raft.Rename:
		return a.rename(ctx, d, change)
	case change.Kind == raft.AddLearner && d.trust.IsBlocked(change.ID):
		err = d.readmit(ctx, change)
	default:
		err = d.server.ChangeMember(ctx, change)
	}
	if err != nil {
		return err
	}
	a.forgetDemotion(ctx, change.ID)
	return nil
}

// readmit adds a device that was removed as stolen. If that is refused, the device stays shut out.
func (d *device) readmit(ctx context.Context, change raft.Change) error {
	if slices.Contains(d.trust.Members(), change.ID) {
		return d.trust.Admit(change.ID) // no quorum has removed it, and the next one may need it
	}
	if err := d.server.PlainBarrier(ctx); err != nil {
		return fmt.Errorf("admit a device that is shut out: %w", err)
	}
	// The block ends first, because a leader removes each blocked member.
	err := d.trust.Admit(change.ID)
	if err == nil {
		err = d.server.ChangeMember(ctx, change)
	}
	if err == nil || errors.Is(err, raft.ErrOutcomeUnknown) {
		return err
	}
	return errors.Join(err, d.trust.UndoAdmit(change.ID))
}
