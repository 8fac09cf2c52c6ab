package app

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
)

// levelWait is how long a call waits for a level that it can do without.
const levelWait = 500 * time.Millisecond

// upgradeOnDemand raises the level once a program has used a queue, step by step as all members know each level.
// Until then queues go by the rules that all members have.
func (q *queueAPI) upgradeOnDemand(ctx context.Context) {
	q.cluster.raiseOnDemand(ctx, lock.LevelWorkers, q.workers.used, func() {})
	q.cluster.raiseOnDemand(ctx, lock.LevelBatches, always, q.workers.endFirstTry)
}

// wantNewestRules lets the first calls on queues wait a moment for the newest rules.
func (q *queueAPI) wantNewestRules(ctx context.Context) {
	if q.Locks.State().Level() >= lock.LevelBatches {
		return
	}
	acquire(q.workers.used)
	select {
	case <-q.workers.firstTry:
	case <-time.After(levelWait):
		q.workers.endFirstTry()
	case <-ctx.Done():
	}
}
