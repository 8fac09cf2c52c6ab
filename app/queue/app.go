package queue

import (
	"bytes"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// App is a state machine with queues and an inner App, which gets all other commands. Apply, Restore and Adopt
// are for one goroutine. Any goroutine may call the methods that read queues.
type App struct {
	lock.Inner
	locks *lock.State

	mu      sync.Mutex
	jobs    table
	idle    line
	changed chan struct{} // closed with the next change; nil while nobody waits
}

// WithLocks stacks queues on inner, and locks on the queues. Entries go to the locks. keys is the store within
// inner. The end of a lock returns its jobs, and removes its ephemeral keys.
func WithLocks(inner lock.Inner, keys *kv.Store) (*lock.App, *App) {
	a := &App{Inner: inner, jobs: readTable(keys.Private())}
	locks := lock.New(a)
	a.locks = &locks.State
	keys.UseLocks(locks)
	locks.OnEnd(keys.LockEnded)
	locks.OnEnd(a.lockEnded)
	return locks, a
}

// Apply takes the next committed entry. For a command of this package it returns an encoded Result.
func (a *App) Apply(e raft.Entry) []byte {
	if e.Kind != raft.EntryCommand || !isCommand(e.Data) {
		return a.Inner.Apply(e)
	}
	empty := e
	empty.Kind = raft.EntryNoOp
	empty.Data = nil
	a.Inner.Apply(empty) // first, because keys that expire make room
	a.mu.Lock()
	defer a.publish()
	return a.apply(e).encode()
}

func (a *App) lockEnded(token raft.Index) {
	a.mu.Lock()
	defer a.publish()
	a.reclaim(token)
}

// publish wakes the readers, and unlocks mu.
func (a *App) publish() {
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
	a.mu.Unlock()
}

// Restore replaces the whole state by the state in a Snapshot. After an error the state is unchanged.
func (a *App) Restore(data []byte) error {
	a.mu.Lock()
	defer a.publish()
	if err := a.Inner.Restore(data); err != nil {
		return err
	}
	a.jobs = readTable(a.jobs.keys)
	a.idle = nil
	return nil
}

// Adopt replaces the jobs by those in a backup. Its locks and pauses are of another time, so its jobs wait again.
// But a job that runs now stays with its worker.
func (a *App) Adopt(data []byte, taken raft.Time, e raft.Entry) error {
	a.mu.Lock()
	defer a.publish()
	running := a.jobs.inState(Running)
	lastID := a.jobs.lastID()
	if err := a.Inner.Adopt(data, taken, e); err != nil {
		return err
	}
	a.jobs = readTable(a.jobs.keys)
	if lastID > a.jobs.lastID() {
		a.jobs.setLastID(lastID)
	}
	for _, j := range slices.Concat(a.jobs.inState(Running), a.jobs.inState(Paused)) {
		j.Receipt = 0
		a.jobs.store(j.waiting())
	}
	for _, now := range running {
		j, there := a.jobs.job(now.Queue, now.ID)
		if there && bytes.Equal(j.Value, now.Value) { // another cluster has other jobs under the same IDs
			j.Progress = now.Progress
			a.jobs.store(j)
		}
	}
	return nil
}
