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

// returnPoll is the pause between two checks for an absent member. It is short, because jobs in the outbox may wait for
// that member.
const returnPoll = 2 * time.Second

// leveledNode is a Node that knows the versions of the members.
type leveledNode interface {
	// UseLevel raises the level of the cluster, or returns ErrUpgradeNeeded.
	UseLevel(ctx context.Context, level int) error
	// UseLevelOfRestore raises the level to what the staged backup needs.
	UseLevelOfRestore(ctx context.Context) error
}

// useLevel returns nil once commands of this level may be proposed.
func (g *gateway) useLevel(ctx context.Context, level int) error {
	if node, ok := g.Node.(leveledNode); ok {
		// A failure counts as a failed read, because the caller's own change has not been proposed yet.
		return readFailure(node.UseLevel(ctx, level))
	}
	return fmt.Errorf("%w: this agent cannot ask the members for their versions", ErrUpgradeNeeded)
}

// needLevel calls useLevel for a request that fails without the level, and shows such a refusal in the status.
func (g *gateway) needLevel(ctx context.Context, level int) error {
	err := g.useLevel(ctx, level)
	if err == nil || errors.Is(err, ErrUpgradeNeeded) {
		g.refused.note(fmt.Sprint("level ", level), err, "edgeraft members list")
	}
	return err
}

// keepCommandsOnDemand makes snapshots include the newest commands, once a program has read commands. Earlier releases
// cannot read such snapshots, so the level is not raised before: a cluster without such a program can still be
// downgraded.
func (s *Server) keepCommandsOnDemand(ctx context.Context) {
	s.cluster.raiseOnDemand(ctx, lock.LevelQueues, s.commandsRead, func() {})
}

// raiseOnDemand waits for demand, and then tries to raise the level until it succeeds or ctx ends. It calls tried after
// each try.
func (g *gateway) raiseOnDemand(ctx context.Context, level int, demand <-chan struct{}, tried func()) {
	select {
	case <-demand:
	case <-ctx.Done():
		return
	}
	for {
		// The members are checked before the try, so that a member that returns during the try also cuts the pause
		// short.
		memberWasAbsent := g.lacksMember(ctx)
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
		if !g.pauseUntilReturn(ctx, wait, memberWasAbsent) {
			return
		}
	}
}

// pauseUntilReturn sleeps for wait, or until the last absent member is back. It returns false if ctx has ended.
func (g *gateway) pauseUntilReturn(ctx context.Context, wait time.Duration, memberWasAbsent bool) bool {
	for ; wait > 0; wait -= returnPoll {
		memberIsAbsent := g.lacksMember(ctx)
		if memberWasAbsent && !memberIsAbsent {
			break
		}
		memberWasAbsent = memberIsAbsent
		if !clock.Sleep(ctx, min(wait, returnPoll)) {
			return false
		}
	}
	return true
}

// lacksMember reports whether a member may be absent. It uses only what this device has heard, and sends nothing.
func (g *gateway) lacksMember(ctx context.Context) bool {
	status, err := g.Node.Status(ctx)
	return err != nil || slices.ContainsFunc(status.Members, func(m api.Member) bool { return m.State != api.MemberAlive })
}
