package agent

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// barEarlierReleases returns nil once no member can start with a release below lock.LevelPromises any more. Such a
// release would skip the new level in the log, and go on with a state of its own. The level that a member has once
// reported does not rule that out, because it may be downgraded while it is off.
func (a *agent) barEarlierReleases(ctx context.Context) error {
	f, err := a.facts(ctx)
	if err != nil {
		return err
	}
	// Any answer will do. It comes first, so that all devices stay free to go back if one is off.
	if err := a.callOthers(ctx, f.Status.Members, topicReport); err != nil {
		return err
	}
	if err := a.callOthers(ctx, f.Status.Members, topicBar); err != nil {
		return err
	}
	return a.db.BarEarlierReleases()
}

func (a *agent) callOthers(ctx context.Context, members []api.Member, topic string) error {
	d := a.current()
	if d == nil || len(members) == 0 {
		return a.errNoMembers()
	}
	for _, m := range members {
		id := raft.NodeID(m.ID)
		if id == d.self {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, levelTimeout)
		_, err := d.calls.Call(limited, id, topic, nil)
		cancel()
		if err != nil {
			return fmt.Errorf("%w: %s has not confirmed its version (%v); start or upgrade it, or type: edgeraft members remove NAME", app.ErrUpgradeNeeded, m.Name, err)
		}
	}
	return nil
}

// serveBar answers topicBar.
func (a *agent) serveBar(context.Context, raft.NodeID, []byte) ([]byte, error) {
	return nil, a.db.BarEarlierReleases()
}
