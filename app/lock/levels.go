package lock

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The level is the version of the rules by which all state machines apply the log. An entry raises it, and it never goes
// back. Logs and backups have entries from every level, and each must replay with the result that it once had. So the
// rules of the earlier levels are frozen. Each state machine keeps them in its file levels.go.
const (
	LevelLocks    = 1 // acquire, release and move
	LevelServices = 2 // settings, pins and data
	LevelObjects  = 3 // replicated objects, versions of a program, and idempotency keys that expire out of order
	LevelLeases   = 4 // short leases
	LevelQueues   = 5 // sessions, fenced writes, queues, and snapshots with the newest commands
	LevelPromises = 6 // restores that keep the promised idempotency keys of both clusters
	LevelWorkers  = 7 // queues that know their workers, and the times of jobs
	LevelBatches  = 8 // batches of commands and of jobs, reserves on top of the limits, and retries that keep deadlines

	LevelSubscriptions = 9 // subscriptions, snapshots that tell which keys have changed when, fences apart from idempotency keys, and cutoffs
)

// LeastLevel is the level that every member must know, whatever level the cluster uses. It is that of release 0.7.
const LeastLevel = LevelBatches

// KnownLevel returns the level of this version.
func KnownLevel() int { return LevelSubscriptions }

// UnknownLevelError means that the cluster goes by rules that only a later version has.
type UnknownLevelError struct{ Level int }

func (e UnknownLevelError) Error() string {
	return fmt.Sprintf("the cluster uses the rules of level %d, and this version of edgeraft knows only level %d; "+
		"install the release that the other devices have, which finds this device's data unchanged", e.Level, KnownLevel())
}

func (UnknownLevelError) Unwrap() error { return wire.ErrVersion }

// Failure returns an UnknownLevelError once an entry has raised the level above KnownLevel. The caller must apply no
// further entry, because this device would reach another state than the others.
func (s *State) Failure() error { return checkLevel(s.Level()) }

func checkLevel(level int) error {
	if level > KnownLevel() {
		return UnknownLevelError{level}
	}
	return nil
}

// Level returns the highest level of the commands that the cluster has used. A device of a lower level
// must not become a member.
func (s *State) Level() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return max(s.level, LevelLocks)
}

// Raise encodes the command of Agent.Raise.
func Raise(level int) ([]byte, error) { return encode(record{Kind: kindLevel, Level: level}) }

// Raise makes level the lowest level of the cluster. All members must have that level.
func (a *Agent) Raise(ctx context.Context, level int) error {
	return a.propose(ctx, record{Kind: kindLevel, Level: level})
}

// MaxLocksAt returns the limit of locks at a level.
func MaxLocksAt(level int) int {
	if level < LevelBatches {
		return MaxLocks
	}
	return MaxLocks + fair.Locks.Reserve
}

// MaxSessionsAt returns the limit of sessions at a level.
func MaxSessionsAt(level int) int {
	if level < LevelBatches {
		return MaxSessions
	}
	return MaxSessions + fair.Sessions.Reserve
}

// levelToAdopt asks for none of the levels before LevelQueues, because logs have restores that did without them.
func (s stored) levelToAdopt() int {
	if s.Level < LevelQueues {
		return LevelLocks
	}
	return s.Level
}
