package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/peercall"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

// The topics of the bars.
const (
	topicBar05  = "bar-0.5"
	topicBar06  = "bar-0.6"
	topicHave07 = "have-0.7" // changes nothing, and earlier releases refuse it
)

// barRetry is the pause after a bar could not be stored, as on a full card.
const barRetry = time.Minute

// levelBar keeps the releases that lack a level off the data of the members.
type levelBar struct {
	stored boltlog.Bar
	ask    string // a topic that changes nothing
	raise  string // the topic that stores the bar
}

// barOf is for the levels from lock.LevelPromises on.
func barOf(level int) levelBar {
	if level >= lock.LevelBatches {
		return levelBar{stored: boltlog.FromRelease07, ask: topicHave07, raise: topicBar06}
	}
	return levelBar{stored: boltlog.FromRelease06, ask: topicReport, raise: topicBar05}
}

// raiseBehindBar raises the level once no member can start with a release that lacks it any more. Such a
// release would skip the new level in the log, and go on with a state of its own. The level that a member has once
// reported does not rule that out, because it may be downgraded while it is off.
func (a *agent) raiseBehindBar(ctx context.Context, level int) error {
	bar := barOf(level)
	// The question comes first, so that all devices stay free to go back if one is off or older.
	if err := a.callOthers(ctx, bar.ask); err != nil {
		return err
	}
	if err := a.callOthers(ctx, bar.raise); err != nil {
		return err
	}
	if err := a.db.RaiseBar(bar.stored); err != nil {
		return err
	}
	if err := a.locks.Raise(ctx, level); err != nil {
		return err
	}
	return a.callOthers(ctx, bar.raise) // until the raise, the leader admitted devices of any release
}

// followBar bars the data of a device that has joined after the raise, or whose identity file was written anew.
func (a *agent) followBar(ctx context.Context) error {
	state := a.locks.State()
	for changed := state.Changed(); state.Level() < lock.LevelBatches; changed = state.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
	for {
		err := a.db.RaiseBar(barOf(state.Level()).stored)
		if err == nil {
			return nil
		}
		a.log.Warn("earlier releases are not barred yet", "error", err)
		if !clock.Sleep(ctx, barRetry) {
			return nil
		}
	}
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

// serveBar returns the handler of the topic that stores a bar.
func (a *agent) serveBar(bar boltlog.Bar) peercall.Handler {
	return func(context.Context, raft.NodeID, []byte) ([]byte, error) { return nil, a.db.RaiseBar(bar) }
}

// servePresence answers a topic whose existence is the whole answer.
func servePresence(context.Context, raft.NodeID, []byte) ([]byte, error) { return nil, nil }
