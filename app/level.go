package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// levelRetry is the pause after a member was too old for a level, or was off.
const levelRetry = time.Minute

// leveledNode is a Node that knows the versions of the members.
type leveledNode interface {
	// UseLevel raises the level of the cluster, or returns ErrUpgradeNeeded.
	UseLevel(ctx context.Context, level int) error
	// UseLevelOfRestore does so for the backup that is staged.
	UseLevelOfRestore(ctx context.Context) error
}

// useLevel returns nil once commands of this level may be proposed.
func (s *Server) useLevel(ctx context.Context, level int) error {
	if node, ok := s.Node.(leveledNode); ok {
		return readFailure(node.UseLevel(ctx, level)) // the caller's own change has not begun
	}
	return fmt.Errorf("%w: this agent cannot ask the members for their versions", ErrUpgradeNeeded)
}

// needQueueLevel is useLevel for a call that fails without the level.
func (s *Server) needQueueLevel(ctx context.Context) error {
	err := s.useLevel(ctx, lock.LevelQueues)
	if err == nil || errors.Is(err, ErrUpgradeNeeded) {
		s.refused.note("level", err, "edgeraft members list")
	}
	return err
}

// keepCommandsOnDemand has snapshots include the newest commands, once a program has read commands. Earlier releases
// cannot read such snapshots, so a cluster without such a program stays free to go back.
func (s *Server) keepCommandsOnDemand(ctx context.Context) {
	select {
	case <-s.commandsRead:
	case <-ctx.Done():
		return
	}
	for {
		try, cancel := context.WithTimeout(ctx, callTimeout)
		err := s.useLevel(try, lock.LevelQueues)
		cancel()
		if err == nil {
			return
		}
		wait := callTimeout
		if errors.Is(err, ErrUpgradeNeeded) {
			wait = levelRetry
		}
		if !clock.Sleep(ctx, wait) {
			return
		}
	}
}
