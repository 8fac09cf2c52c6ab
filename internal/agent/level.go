package agent

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft/server"
)

// levelTimeout is the time in which the levels of all living members arrive after a join or an election.
const levelTimeout = 5 * time.Second

// requireLevel returns an error unless every member can apply commands of this level. Once the cluster
// has used a level, it admits no device below it, so members that are off need not be asked again.
func (a *agent) requireLevel(ctx context.Context, level int) error {
	if err := a.Barrier(ctx); err != nil {
		return err
	}
	if a.locks.State().Level() >= level {
		return nil
	}
	timeout := time.After(levelTimeout)
	for {
		f, err := a.facts(ctx)
		if err != nil {
			return err
		}
		if len(f.Status.Members) == 0 { // its cluster may appear before the caller proposes
			return a.errNoMembers()
		}
		older, unknown := f.Below(level)
		if len(older)+len(unknown) == 0 {
			return nil
		}
		select {
		case <-time.After(judgeOften):
			continue
		case <-timeout:
		case <-ctx.Done():
		}
		if len(older) > 0 {
			return errOlder(older...)
		}
		return errNoWord(unknown...)
	}
}

func errOlder(names ...string) error {
	return fmt.Errorf("%w: upgrade edgeraft on %s", app.ErrUpgradeNeeded, strings.Join(names, ", "))
}

func errNoWord(names ...string) error {
	return fmt.Errorf("%w: no word from %s; start it, or type: edgeraft members remove NAME", app.ErrUpgradeNeeded, strings.Join(names, ", "))
}

// UseLevel raises the level of the cluster, so that commands of this level may follow.
func (a *agent) UseLevel(ctx context.Context, level int) error {
	if a.locks.State().Level() >= level {
		return nil
	}
	if err := a.requireLevel(ctx, level); err != nil {
		return err
	}
	if a.locks.State().Level() >= level {
		return nil // it was raised meanwhile
	}
	if level >= lock.LevelPromises {
		return a.raiseBehindBar(ctx, level)
	}
	return a.locks.Raise(ctx, level)
}

// UseLevelOfRestore raises the level of the cluster to the one that the staged backup needs.
func (a *agent) UseLevelOfRestore(ctx context.Context) error {
	d := a.current()
	if d == nil {
		return a.errNotUp("restore")
	}
	var level int
	var noRoom error
	used := a.locks.State().Level()
	err := d.server.Look(ctx, func(at server.At) {
		level = max(lock.LevelToAdopt(a.app.Staged()), a.app.StagedLevel())
		if used < level && level >= lock.LevelPromises { // a restore that fails must bar no release
			noRoom = a.app.CheckStagedRoom(at.Time)
		}
	})
	if err != nil {
		return fmt.Errorf("read the level of the backup: %w", err)
	}
	if noRoom != nil {
		return noRoom
	}
	if err := a.UseLevel(ctx, level); err != nil {
		return err
	}
	// A member that has got in below the cluster's level would restore another state.
	f, err := a.facts(ctx)
	if err != nil {
		return err
	}
	if older, _ := f.Below(a.locks.State().Level()); len(older) > 0 {
		return errOlder(older...)
	}
	return nil
}
