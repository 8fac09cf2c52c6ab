package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/raft"
)

// raiseBehindBar raises the level once no member can start with a release below lock.LevelPromises any more. Such a
// release would skip the new level in the log, and go on with a state of its own. The level that a member has once
// reported does not rule that out, because it may be downgraded while it is off.
func (a *agent) raiseBehindBar(ctx context.Context, level int) error {
	// Any answer will do. It comes first, so that all devices stay free to go back if one is off.
	if err := a.callOthers(ctx, topicReport); err != nil {
		return err
	}
	if err := a.callOthers(ctx, topicBar); err != nil {
		return err
	}
	if err := a.db.BarEarlierReleases(); err != nil {
		return err
	}
	if err := a.locks.Raise(ctx, level); err != nil {
		return err
	}
	return a.callOthers(ctx, topicBar) // until the raise, the leader admitted devices of any release
}

// callOthers calls each device that is a member now.
func (a *agent) callOthers(ctx context.Context, topic string) error {
	if err := a.Barrier(ctx); err != nil {
		return err
	}
	f, err := a.facts(ctx)
	if err != nil {
		return err
	}
	d := a.current()
	if d == nil || len(f.Status.Members) == 0 {
		return a.errNoMembers()
	}
	for _, m := range f.Status.Members {
		id := raft.NodeID(m.ID)
		if id == d.self {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, levelTimeout)
		_, err := d.calls.Call(limited, id, topic, nil)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			return errNoWord(m.Name)
		}
		if err != nil {
			return fmt.Errorf("%w: upgrade edgeraft on %s, or mend what it reports: %v", app.ErrUpgradeNeeded, m.Name, err)
		}
	}
	return nil
}

// serveBar answers topicBar.
func (a *agent) serveBar(context.Context, raft.NodeID, []byte) ([]byte, error) {
	return nil, a.db.BarEarlierReleases()
}
