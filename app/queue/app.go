package queue

import (
	"sync"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// App is a state machine with queues. It passes all other commands to an inner state machine. One goroutine calls
// Apply, Restore and Adopt. Any goroutine may call the methods that read queues.
type App struct {
	lock.Inner
	locks *lock.State
	// ended has the tokens of the locks that have ended, until Apply takes their jobs back.
	ended []raft.Index
	// time is the cluster time of the last entry.
	time raft.Time
	// added is the number of jobs that the last entry has put.
	added int

	// mu guards the fields below it, and the maps of a Witness.
	mu      sync.Mutex
	jobs    jobTable
	workers workerTable
	idle    idleWorkers
	// changed is closed at the next change of a queue. It is nil while no reader waits.
	changed chan struct{}
}

// WithLocks stacks queues on inner, and locks on the queues. The caller applies entries to the returned lock.App. keys
// must be the store within inner. The end of a lock returns its jobs, and removes its ephemeral keys.
func WithLocks(inner lock.Inner, keys *kv.Store) (*lock.App, *App) {
	a := &App{Inner: inner, jobs: readJobTable(keys.Private()), workers: readWorkerTable(keys.Private())}
	locks := lock.New(a)
	a.locks = &locks.State
	keys.UseLocks(locks)
	locks.OnEnd(keys.LockEnded)
	locks.OnEnd(func(token raft.Index) { a.ended = append(a.ended, token) })
	return locks, a
}

// Apply takes the next committed entry. It returns an encoded Result for a command of this package, and for opaque
// commands that the subscriptions have no room for.
func (a *App) Apply(e raft.Entry) []byte {
	a.time = e.Time
	a.added = 0
	if e.Kind != raft.EntryCommand || !isCommand(e.Data) {
		a.reclaimEnded(e.Time)
		defer a.enableWorkerRules(e.Time)
		if commands := a.subscribedCommands(e); commands != nil {
			return a.publish(e, commands)
		}
		return a.Inner.Apply(e)
	}
	// The inner state machine sees the entry first, because keys that expire at this entry make room for jobs.
	a.skipInner(e)
	a.mu.Lock()
	defer a.notifyAndUnlock()
	return a.apply(e).encode()
}

// subscribedCommands returns the opaque commands of an entry, or nil if no queue is subscribed.
func (a *App) subscribedCommands(e raft.Entry) [][]byte {
	if e.Kind != raft.EntryCommand || len(a.jobs.subscriptions) == 0 {
		return nil
	}
	return kv.CommandsIn(e.Data)
}

// skipInner passes only the index and the time of an entry to the inner state machine.
func (a *App) skipInner(e raft.Entry) {
	e.Kind = raft.EntryNoOp
	e.Data = nil
	a.Inner.Apply(e)
}

// jobWeight is the least that a job counts towards the next snapshot, in bytes.
const jobWeight = 64

// LeastWeight returns the least number of bytes that the last entry counts towards the next snapshot. A short job in a
// batch takes few bytes of the log, but takes as long to replay as a large job. Without this weight, the log of a busy
// queue would take too long to replay. server.Config calls LeastWeight on the goroutine of Apply.
func (a *App) LeastWeight() int { return a.added * jobWeight }

// Due returns the next cluster time at which the state changes by itself, or 0. That includes the time of the next
// scheduled job, so that an idle leader stores the cluster time on the way there. A time that an entry has already
// reached needs no further entry. Due runs on the goroutine of Apply.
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
	defer a.notifyAndUnlock()
	for _, token := range a.ended {
		a.reclaim(token, now)
	}
	a.ended = nil
}

// nextChange returns a channel that the next change closes. The caller holds mu.
func (a *App) nextChange() <-chan struct{} {
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	return a.changed
}

// notifyAndUnlock wakes the readers that wait for a change, and unlocks mu.
func (a *App) notifyAndUnlock() {
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
	a.mu.Unlock()
}

// Restore replaces the whole state by the state in a Snapshot. After an error the state is unchanged.
func (a *App) Restore(data []byte) error {
	a.mu.Lock()
	defer a.notifyAndUnlock()
	if err := a.Inner.Restore(data); err != nil {
		return err
	}
	a.jobs = readJobTable(a.jobs.keys)
	a.workers = readWorkerTable(a.jobs.keys)
	a.idle = nil
	return nil
}
