package app

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// shares has a gate for each resource of the cluster that one program could use up. queueAPI and objectAPI have
// their own gates.
type shares struct {
	keys, sessions, locks fair.Gate

	keysRefusedUntil atomic.Uint64 // a cluster time
	nextRaise        atomic.Uint64 // the cluster time before which a lack of room does not ask the members again
}

func newShares() *shares {
	return &shares{
		keys:     fair.Gate{Pool: fair.Keys},
		sessions: fair.Gate{Pool: fair.Sessions},
		locks:    fair.Gate{Pool: fair.Locks},
	}
}

// user returns the caller as fair.Claim names it. A grant is one user. At the main socket a user is a process, and
// its group is its Unix session, which has all the processes of a shell loop or of a systemd service.
func (req *request) user() []string {
	who := req.caller()
	if req.grant() != nil {
		return []string{who.String()}
	}
	session, _ := unix.Getsid(int(who.process)) // the callers that have ended form one group
	return []string{who.String(), strconv.Itoa(session)}
}

// writer is user with the main socket as a further group. A key outlasts its process, and nothing tells a program that
// starts again and again from many small ones. So only a bound on all of them keeps room for grants and other devices.
func (req *request) writer() []string {
	if req.grant() != nil {
		return req.user()
	}
	return append(req.user(), "the main socket")
}

// need is the room that a proposal takes.
type need struct {
	gate *fair.Gate
	user []string
	cost int
	name string // see fair.Claim
	room func() (free, held int)
	// exists reports whether the state has what the proposal would add. It then takes no room.
	exists func() bool
	until  raft.Time // the cluster time up to which it is kept, if that is fixed, or 0
	grows  bool      // its limit is higher from lock.LevelBatches on
}

// admit calls propose if there is room for the user, and otherwise returns fair.ErrNoRoom.
func (g *gateway) admit(ctx context.Context, n need, propose func() error) error {
	if err := g.awaitReplay(ctx); err != nil {
		return err
	}
	if err := g.pass(ctx, n, propose); !errors.Is(err, fair.ErrNoRoom) {
		return err
	}
	// An old state could lack the first attempt of a repetition, or the room that has come back.
	if err := g.Node.Barrier(ctx); err != nil {
		return fmt.Errorf("look for room: %v: %w", err, raft.ErrNoLeader) // nothing was proposed
	}
	err := g.pass(ctx, n, propose)
	higherLimitHelps := n.grows && errors.Is(err, fair.ErrNoRoom)
	if higherLimitHelps && g.raiseLimits(ctx) {
		return g.pass(ctx, n, propose)
	}
	return err
}

// raiseLimits reports whether the reserves now lie on top of the limits. After a failure it pauses, because each
// attempt waits some seconds for a member that is off or older.
func (g *gateway) raiseLimits(ctx context.Context) bool {
	if uint64(g.Node.ClusterTime()) < g.shares.nextRaise.Load() {
		return false
	}
	err := g.useLevel(ctx, lock.LevelBatches)
	if err != nil {
		g.shares.nextRaise.Store(uint64(g.Node.ClusterTime()) + uint64(levelRetry.Milliseconds()))
	}
	return err == nil
}

// pass decides by the state that this device has now.
func (g *gateway) pass(ctx context.Context, n need, propose func() error) error {
	var unsureUntil raft.Time // a proposal may take effect after its caller has given up
	var stored bool
	claim := fair.Claim{User: n.user, Cost: n.cost, Name: n.name, Exists: n.exists, Look: n.room}
	claim.Lasts = func() bool {
		now := g.Node.ClusterTime()
		if stored && n.until != 0 { // spares each call thousands of lookups
			return now <= n.until
		}
		stored = n.exists()
		return stored || now < unsureUntil
	}
	err := n.gate.Pass(ctx, claim, func() error {
		err := propose()
		if errors.Is(err, raft.ErrOutcomeUnknown) {
			unsureUntil = g.Node.ClusterTime() + raft.Time(callTimeout.Milliseconds())
		}
		return err
	})
	if errors.Is(err, fair.ErrNoTurn) {
		return fmt.Errorf("%v: %w", err, raft.ErrNoLeader) // nothing was proposed
	}
	return err
}
