package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// levelRetry is the longest pause after a member was too old for a level, or was off.
const levelRetry = time.Minute

// returnPoll is the pause between two looks for an absent member. Jobs in the outbox may wait for its return.
const returnPoll = 2 * time.Second

// leveledNode is a Node that knows the versions of the members.
type leveledNode interface {
	// UseLevel raises the level of the cluster, or returns ErrUpgradeNeeded.
	UseLevel(ctx context.Context, level int) error
	// UseLevelOfRestore does so for the backup that is staged.
	UseLevelOfRestore(ctx context.Context) error
}

// useLevel returns nil once commands of this level may be proposed.
func (g *gateway) useLevel(ctx context.Context, level int) error {
	if node, ok := g.Node.(leveledNode); ok {
		return readFailure(node.UseLevel(ctx, level)) // the caller's own change has not begun
	}
	return fmt.Errorf("%w: this agent cannot ask the members for their versions", ErrUpgradeNeeded)
}

// needLevel is useLevel for a call that fails without the level.
func (g *gateway) needLevel(ctx context.Context, level int) error {
	err := g.useLevel(ctx, level)
	if err == nil || errors.Is(err, ErrUpgradeNeeded) {
		g.refused.note(fmt.Sprint("level ", level), err, "edgeraft members list")
	}
	return err
}

// keepCommandsOnDemand has snapshots include the newest commands, once a program has read commands. Earlier releases
// cannot read such snapshots, so a cluster without such a program stays free to go back.
func (s *Server) keepCommandsOnDemand(ctx context.Context) {
	s.cluster.raiseOnDemand(ctx, lock.LevelQueues, s.commandsRead, func() {})
}

// raiseOnDemand tries to raise the level from the first demand on, and calls tried after each try.
func (g *gateway) raiseOnDemand(ctx context.Context, level int, demand <-chan struct{}, tried func()) {
	select {
	case <-demand:
	case <-ctx.Done():
		return
	}
	for {
		wasShort := g.lacksMember(ctx)
		try, cancel := context.WithTimeout(ctx, callTimeout)
		err := g.useLevel(try, level)
		cancel()
		tried()
		if err == nil {
			g.refused.note(fmt.Sprint("level ", level), nil, "")
			return
		}
		wait := callTimeout
		if errors.Is(err, ErrUpgradeNeeded) {
			wait = levelRetry
		}
		if !g.pauseUntilReturn(ctx, wait, wasShort) {
			return
		}
	}
}

// pauseUntilReturn ends early when the last absent member is back. It returns false if ctx has ended.
func (g *gateway) pauseUntilReturn(ctx context.Context, wait time.Duration, wasShort bool) bool {
	for ; wait > 0; wait -= returnPoll {
		isShort := g.lacksMember(ctx)
		if wasShort && !isShort {
			break
		}
		wasShort = isShort
		if !clock.Sleep(ctx, min(wait, returnPoll)) {
			return false
		}
	}
	return true
}

// lacksMember goes by what this device has heard, and sends nothing.
func (g *gateway) lacksMember(ctx context.Context) bool {
	status, err := g.Node.Status(ctx)
	return err != nil || slices.ContainsFunc(status.Members, func(m api.Member) bool { return m.State != api.MemberAlive })
}
