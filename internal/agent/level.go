package agent

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
)

// levelRetry is the longest pause between two attempts to raise the level.
const levelRetry = time.Minute

// raiseLevel brings a new or an upgraded cluster to the level of this release, as soon as all members can follow.
// Every device tries, because the leader may run a release that does not.
func (a *agent) raiseLevel(ctx context.Context) error {
	for pause := judgeOften; ; pause = min(2*pause, levelRetry) {
		changed := a.events.Changed() // such as a new leader, or the return of a member
		if a.UseLevel(ctx, lock.KnownLevel()) == nil {
			return nil
		}
		// A member of the last release may be in the way, and can follow this far. The next round repeats a failure.
		_ = a.UseLevel(ctx, lock.LeastLevel)
		select {
		case <-changed:
			pause = judgeOften
		case <-time.After(pause):
		case <-ctx.Done():
			return nil
		}
	}
}

// UseLevel returns nil once the cluster has a level. If it lacks that level, the call makes an attempt of raiseLevel
// at once, so that its error names the member in the way.
func (a *agent) UseLevel(ctx context.Context, level int) error {
	if a.locks.State().Level() >= level {
		return nil
	}
	// The level that this device knows may only be old, as during the replay after a start.
	if err := a.Barrier(ctx); err != nil {
		return err
	}
	if a.locks.State().Level() >= level {
		return nil
	}
	return a.raiseBehindBar(ctx, level)
}
