package queue

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// The rules in this file are frozen, because the entries of earlier levels must replay with the results that they once had.

// Level returns the level that the cluster needs for the command.
func (c Command) Level() int {
	if c.Kind >= Subscribe {
		return lock.LevelSubscriptions
	}
	if c.usesBatch() {
		return lock.LevelBatches
	}
	uses := []bool{
		c.Kind > Drop, c.Ordered, c.After != 0, c.Within != 0, c.Stamp != nil, c.Waited != 0,
		c.Jobs != nil, c.Heard != 0, c.Signs != nil, c.Unstarted, c.Lag != 0,
	}
	if slices.Contains(uses, true) {
		return lock.LevelWorkers
	}
	return lock.LevelQueues
}

// enableWorkerRules brings the rules of lock.LevelWorkers into force at the entry that raises the level.
func (a *App) enableWorkerRules(now raft.Time) {
	if a.hasWorkerRules() || a.locks.Level() < lock.LevelWorkers {
		return
	}
	a.mu.Lock()
	defer a.notifyAndUnlock()
	a.jobs.setWorkerRulesSince(now)
}

// hasWorkerRules reports whether the rules of lock.LevelWorkers are in force. A caller holds mu, unless it is the
// goroutine of Apply. Without those rules:
//   - jobs have no Terms, and workers have no records;
//   - a worker gets the oldest waiting job;
//   - every Fail and every end of a lock counts against the job.
func (a *App) hasWorkerRules() bool { return a.jobs.workerRulesSince != 0 }

func (a *App) queueLimit() int {
	if a.locks.Level() < lock.LevelBatches {
		return MaxQueues
	}
	return MaxQueues + fair.Queues.Reserve
}

// retryKeepsDeadlines is false below lock.LevelBatches, where every Retry lifts the deadlines of its jobs.
func (a *App) retryKeepsDeadlines() bool { return a.locks.Level() >= lock.LevelBatches }
