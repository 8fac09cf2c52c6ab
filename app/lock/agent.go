package lock

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// DefaultTTL is the TTL of requests without one, in milliseconds, unless minTTL is longer.
	DefaultTTL = raft.Time(10 * 1000)
	// minElections is the shortest TTL in election timeouts. With a shorter TTL, owners could not
	// renew their locks in time after a change of the leader.
	minElections = 4
	// releaseTimeout is the limit of one attempt to release unclaimed locks, or to take a lock.
	releaseTimeout = 10 * time.Second
)

// Errors of an Agent. It returns errors of its Node unchanged.
var (
	// ErrNotFree: another program holds the lock. Nothing was changed.
	ErrNotFree = errors.New("the lock is not free")
	// ErrLost: the lock is not held with this token, and never will be again.
	ErrLost = errors.New("the lock is lost")
	// ErrTooMany: MaxLocksAt or MaxSessionsAt is reached. Nothing was changed.
	ErrTooMany = errors.New("there are too many locks")
	// ErrNoWaiter: the lock keeps its owner.
	ErrNoWaiter = errors.New("no program waits for it on that device")
)

// Node is this device's connection to the cluster.
type Node interface {
	Propose(ctx context.Context, command []byte) (envelope.Result, error)
	Barrier(ctx context.Context) error
	ClusterTime() raft.Time
}

// Agent acquires, renews and releases locks for the programs of one device. Its methods
// may be called from any goroutine.
type Agent struct {
	// Contended reports whether a program of another device may be waiting for a lock. If not, Acquire
	// takes a free lock at once. It must not block, and must be set before the first call. nil: always.
	Contended func(name string) bool

	state *State
	node  Node
	self  raft.NodeID
	start Start
	began time.Time
	// minTTL is in milliseconds.
	minTTL raft.Time

	mu         sync.Mutex
	holder     *Holder
	gathering  *sharedRead          // has not started yet; may be nil
	waitsUntil map[string]time.Time // by the name of a lock; at most MaxLocksAt
}

// NewAgent returns the Agent of device self. boot identifies the start of the operating system.
// election is the election timeout of the cluster.
func NewAgent(state *State, node Node, self raft.NodeID, boot uint64, election time.Duration) *Agent {
	start := Start{boot, rand.Uint64()}
	return &Agent{
		state: state, node: node, self: self, start: start, began: time.Now(), holder: NewHolder(state, self, start), waitsUntil: map[string]time.Time{},
		minTTL: max(raft.Time(minElections*election/time.Millisecond), MinTTL),
	}
}

func (a *Agent) now() raft.Time { return raft.Time(time.Since(a.began) / time.Millisecond) }

// Self returns the ID of this device.
func (a *Agent) Self() raft.NodeID { return a.self }

// State returns the replicated state as this device has applied it.
func (a *Agent) State() *State { return a.state }

// Run releases unclaimed locks until ctx ends. It sleeps while this device has no lock.
func (a *Agent) Run(ctx context.Context) error {
	for {
		changed := a.state.Changed()
		var check <-chan time.Time
		if next := a.releaseUnclaimed(ctx); next != 0 {
			check = time.After(time.Duration(next)*time.Millisecond - time.Since(a.began))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-check:
		case <-changed:
		}
	}
}

// releaseUnclaimed releases the locks of this device that no program claims. It returns the result of
// Holder.nextCheck.
func (a *Agent) releaseUnclaimed(ctx context.Context) (next raft.Time) {
	a.mu.Lock()
	unclaimed := a.holder.Unclaimed(a.now())
	step, due := a.holder.Expire(a.now())
	a.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for some := range slices.Chunk(unclaimed, MaxRelease) {
		// After an error, Unclaimed returns these locks again.
		_ = a.release(ctx, some...)
	}
	if due {
		a.expire(ctx, step)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.holder.nextCheck(a.now())
}

// expire proposes a step of an expiry. After an error, Holder.Expire returns the step again.
func (a *Agent) expire(ctx context.Context, step Expiry) {
	if err := a.propose(ctx, step.record()); err != nil && !errors.Is(err, ErrLost) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.holder.Committed(step, a.now())
}

// Renew returns nil if the lock was still held at a moment after the call began. If the Lock has a
// Successor, the caller must hand it over. ErrLost is final. After any other error the caller does
// not know whether it holds the lock, and asks again.
func (a *Agent) Renew(ctx context.Context, held Held) (Lock, error) {
	a.mu.Lock()
	read := a.node.Barrier
	if a.holder.renewsWithOthers(held.Token) {
		read = a.readTogether
	}
	valid := a.holder.Claim(held, a.now())
	a.mu.Unlock()
	if valid {
		if err := read(ctx); err != nil {
			return Lock{}, err
		}
		a.mu.Lock()
		valid = a.holder.Holds(held)
		a.holder.answered(held)
		a.mu.Unlock()
	}
	if !valid {
		return Lock{}, fmt.Errorf("lock %s with token %d: %w", held.Name, held.Token, ErrLost)
	}
	return a.state.Lock(held.Name), nil
}

// Release frees the lock after the program has ended. After an error, Run tries again.
func (a *Agent) Release(ctx context.Context, held Held) error {
	if l := a.state.Lock(held.Name); l.Pin != 0 && l.Token == held.Token {
		return fmt.Errorf("release the lock %s: %w", held.Name, ErrPinned)
	}
	needed := func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.holder.Release(held, a.now())
	}
	if !needed() {
		// An agent that has just started may not know its locks yet.
		if err := a.node.Barrier(ctx); err != nil || !needed() {
			return err
		}
	}
	err := a.release(ctx, held)
	if errors.Is(err, ErrLost) {
		return nil // it was free already
	}
	return err
}

// propose commits a command. For each Outcome except Done it returns an error.
func (a *Agent) propose(ctx context.Context, r record) error {
	data, err := encode(r)
	if err != nil {
		return err
	}
	if data, err = envelope.Command("", 0, data); err != nil {
		return err
	}
	result, err := a.node.Propose(ctx, data)
	if err != nil {
		return err
	}
	outcome, ok := ParseOutcome(result.Data)
	switch {
	case !ok || outcome == Malformed:
		return errors.New("this device could not read the command it proposed")
	case outcome == NotFree:
		return ErrNotFree
	case outcome == NotHeld:
		return ErrLost
	case outcome == TooMany:
		return ErrTooMany
	case outcome == Changed:
		return ErrChanged
	}
	return nil
}

// Inherited returns the names of this device's locks that no program has claimed since the agent started. After a
// power cut, such a lock outlives its program for a while. Sessions are left out.
func (a *Agent) Inherited() (names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, l := range a.state.Locks() {
		if !IsSession(l.Name) && a.holder.inherited(l) {
			names = append(names, l.Name)
		}
	}
	return names
}
