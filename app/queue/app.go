package queue

import (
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
	ended []raft.Index // the tokens of the locks that the next entry frees
	time  raft.Time    // of the last entry
	added int          // the jobs that the last entry has put

	mu      sync.Mutex
	jobs    table
	crews   crews
	idle    line
	changed chan struct{} // closed with the next change; nil while nobody waits
}

// WithLocks stacks queues on inner, and locks on the queues. Entries go to the locks. keys is the store within
// inner. The end of a lock returns its jobs, and removes its ephemeral keys.
func WithLocks(inner lock.Inner, keys *kv.Store) (*lock.App, *App) {
	a := &App{Inner: inner, jobs: readTable(keys.Private()), crews: readCrews(keys.Private())}
	locks := lock.New(a)
	a.locks = &locks.State
	keys.UseLocks(locks)
	locks.OnEnd(keys.LockEnded)
	locks.OnEnd(func(token raft.Index) { a.ended = append(a.ended, token) })
	return locks, a
}

// Apply takes the next committed entry. For a command of this package it returns an encoded Result.
func (a *App) Apply(e raft.Entry) []byte {
	a.time = e.Time
	a.added = 0
	if e.Kind != raft.EntryCommand || !isCommand(e.Data) {
		a.reclaimEnded(e.Time)
		defer a.noteLevel(e.Time)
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

// jobWeight is the least that a job counts towards the next snapshot, in bytes.
const jobWeight = 64

// LeastWeight is for server.Config. A short job in a batch takes few bytes of the log, but its put, take and done take
// as long to replay as those of a large one. LeastWeight runs on the goroutine of Apply.
func (a *App) LeastWeight() int { return a.added * jobWeight }

// Due includes the time of the next scheduled job, so that the leader stores the cluster time on the way there. A time
// that an entry has reached needs no further entry. Due runs on the goroutine of Apply.
func (a *App) Due() raft.Time {
	due := a.Inner.Due()
	for _, x := range a.jobs.queues {
		if at := x.byState[Scheduled].firstTime(); at > a.time {
			due = earliest(due, at)
		}
	}
	return due
}

func (a *App) reclaimEnded(now raft.Time) {
	if len(a.ended) == 0 {
		return
	}
	a.mu.Lock()
	defer a.publish()
	for _, token := range a.ended {
		a.reclaim(token, now)
	}
	a.ended = nil
}

// noteLevel brings the rules of lock.LevelWorkers into force, with the entry that raises the level.
func (a *App) noteLevel(now raft.Time) {
	if a.isTracked() || a.locks.Level() < lock.LevelWorkers {
		return
	}
	a.mu.Lock()
	defer a.publish()
	a.jobs.setTracked(now)
}

// isTracked reports whether the rules of lock.LevelWorkers are in force. Other goroutines than that of Apply hold mu.
func (a *App) isTracked() bool { return a.jobs.tracked != 0 }

// nextChange returns a channel that the next change closes. The caller holds mu.
func (a *App) nextChange() <-chan struct{} {
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	return a.changed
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
	a.crews = readCrews(a.jobs.keys)
	a.idle = nil
	return nil
}
