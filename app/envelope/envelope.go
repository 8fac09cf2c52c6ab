package envelope

import (
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/raft"
)

// Inner is the wrapped App with the methods that raft/server calls. For an entry without a command
// for the App, Apply receives an EntryNoOp with the same index and time.
type Inner interface {
	Apply(e raft.Entry) []byte
	Snapshot() []byte
	// Restore leaves the state unchanged when it returns an error.
	Restore(data []byte) error
	Due() raft.Time
}

// Adopter is an Inner whose state has log indexes or cluster times. Restore would keep the values
// from the log of the backup. So a restore from a backup calls Adopt instead.
type Adopter interface {
	// Adopt replaces the state by the state in data, as one change made by entry e. taken is the
	// cluster time of the snapshot in data. An error must depend only on the arguments and the
	// state. It leaves the state unchanged.
	Adopt(data []byte, taken raft.Time, e raft.Entry) error
}

// Fencer is an Inner that refuses a command whose proposer has lost a lock.
type Fencer interface {
	// IsFencedOff reports whether a result of Apply is such a refusal.
	IsFencedOff(result []byte) bool
}

// App implements the App interface of raft/server. Its methods are for one goroutine, except Keys,
// RefusesUntil, Room and Knows.
type App struct {
	inner  Inner
	mu     sync.Mutex // held to change the table, and by other goroutines to read it
	table  table
	keys   atomic.Int64 // the number of keys in the table, for Keys
	staged *staged      // nil: no restore is under way
	last   restored

	refusesUntil atomic.Uint64 // a cluster time, for RefusesUntil
}

// New wraps an App.
func New(inner Inner) *App { return NewLimited(inner, Limits{}) }

// NewLimited is New with a smaller table of keys, for tests and simulations. A limit of 0 means the
// constant of the format.
func NewLimited(inner Inner, l Limits) *App {
	l.complete()
	return &App{inner: inner, table: newTable(l)}
}

// Keys returns the number of idempotency keys in the table. It may be called from any goroutine.
func (a *App) Keys() int { return int(a.keys.Load()) }

// RefusesUntil returns the cluster time at which the table has room again after it refused a key.
// It returns 0 if room has come back before, or if no key was refused since the last Restore. It may
// be called from any goroutine.
func (a *App) RefusesUntil() raft.Time { return raft.Time(a.refusesUntil.Load()) }

// Apply applies the next committed entry. For a command it returns an encoded Result. The leader
// itself proposes a command without data when a deadline passes (raft/server).
func (a *App) Apply(e raft.Entry) []byte {
	if s := a.staged; s != nil && e.Time > s.deadline() {
		a.staged = nil
	}
	if e.Kind == raft.EntryCommand && len(e.Data) == 0 {
		e.Kind = raft.EntryNoOp
	}
	if e.Kind != raft.EntryCommand {
		a.inner.Apply(e)
		return nil
	}
	c, ok := decode(e.Data)
	if c.essence != nil && !a.reached(levelVariants) {
		ok = false
	}
	if ok && c.kind == kindCommand {
		r := a.applyCommand(c, e)
		if a.RefusesUntil() != 0 && a.outOfOrder() && a.table.seekGuarded() {
			a.refusesUntil.Store(0) // the command has raised the level, so there is a key to forget
		}
		return r.encode()
	}
	if _, adopts := a.inner.(Adopter); adopts && c.kind == kindCommit {
		defer a.skip(e) // a watcher that got the index before the new state could pass it unwarned
	} else {
		a.skip(e)
	}
	if !ok {
		return Result{Status: Malformed}.encode()
	}
	return a.applyRestore(c, e).encode()
}

// skip passes only the index and the time of an entry to the inner App.
func (a *App) skip(e raft.Entry) {
	e.Kind, e.Data = raft.EntryNoOp, nil
	a.inner.Apply(e)
}

func (a *App) applyCommand(c command, e raft.Entry) Result {
	if c.key == nil {
		e.Data = c.data
		return Result{Index: e.Index, Term: e.Term, Data: a.inner.Apply(e)}
	}
	next := recordOf(c, e)
	a.mu.Lock()
	r := a.table.check(&next, c.since, a.outOfOrder())
	a.mu.Unlock()
	if r.Status == TooManyKeys {
		a.refusesUntil.Store(uint64(e.Time + r.RetryAfter))
	}
	if r.Status != Applied || r.Repeated {
		a.skip(e)
		return r
	}
	e.Data = c.data
	r.Data = a.inner.Apply(e)
	if a.leavesKeyUnused(c, r.Data) {
		return r
	}
	a.mu.Lock()
	a.table.remember(next, r.Data)
	a.mu.Unlock()
	a.refusesUntil.Store(0)
	a.keys.Store(int64(len(a.table.byKey)))
	return r
}

// leavesKeyUnused reports whether a variant was fenced off. The next holder of the lock may then make the change under
// the same key. A repetition with the lost token is refused again, because no token returns.
func (a *App) leavesKeyUnused(c command, result []byte) bool {
	inner, isFencer := a.inner.(Fencer)
	return isFencer && c.essence != nil && a.reached(levelFencedVariants) && inner.IsFencedOff(result)
}

// Due returns the earlier of two deadlines: the next one of the inner App, and the end of an
// abandoned restore.
func (a *App) Due() raft.Time {
	at := a.inner.Due()
	if s := a.staged; s != nil && (at == 0 || s.deadline() < at) {
		return s.deadline()
	}
	return at
}
