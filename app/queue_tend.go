package app

import (
	"context"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// tendPause is the least time between two looks at the queues. A job that ends within it needs no sign of life.
	tendPause = 10 * time.Millisecond
	// tendRetry is the pause after a proposal has failed, and while something due is for the leader to propose.
	tendRetry = time.Second
	// advanceLag leaves a job that is due to the take of an idle worker, which spares a write. It is in milliseconds.
	advanceLag = raft.Time(500)
	// levelWait is how long a call waits for a level that it can do without.
	levelWait = 500 * time.Millisecond
)

// workers is the agent's own state for the workers of queues.
type workers struct {
	*queue.Witness
	called wakeup.Signal // by a worker that has a job

	used        chan struct{} // one slot, taken by a call on a queue
	firstTry    chan struct{} // closed once calls no longer wait for the newest rules
	endFirstTry func()
}

func newWorkers(queues *queue.App) *workers {
	w := &workers{Witness: queue.NewWitness(queues), called: wakeup.New(), used: make(chan struct{}, 1), firstTry: make(chan struct{})}
	w.endFirstTry = sync.OnceFunc(func() { close(w.firstTry) })
	return w
}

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

// hearHolder notes a call that names a lock. It must come before the call waits for anything.
func (q *queueAPI) hearHolder(held lock.Held) {
	if q.Queues != nil && q.Locks.State().Holds(held.Name, held.Token) {
		q.hearWorker(held.Token, q.Store.Applied())
	}
}

func (q *queueAPI) hearWorker(token, applied raft.Index) {
	if busy := q.workers.Hear(token, applied); busy {
		q.workers.called.Wake()
	}
}

// reportParting tells the cluster which jobs a worker has begun, before the worker releases its lock.
func (q *queueAPI) reportParting(ctx context.Context, token raft.Index) {
	if q.Queues != nil {
		_ = q.proposeOwn(ctx, q.workers.Parting(token)) // without it, the job gets one more attempt
	}
}

// tend proposes what no call does: the signs of life of this device's workers, and on the leader what has
// fallen due. It also follows the clocks of deadlines.
func (q *queueAPI) tend(ctx context.Context) {
	for q.Queues != nil && clock.Sleep(ctx, tendPause) {
		now := q.Node.ClusterTime()
		commands, nextReport, changed := q.workers.Reports(now)
		overdue, nextDue := q.Queues.Overdue(max(now, advanceLag) - advanceLag)
		if ago, heard := q.Node.LeaderContact(); heard && ago == 0 {
			commands = append(commands, overdue...)
		}
		q.followClocks(ctx)
		if err := q.proposeOwn(ctx, commands); err != nil {
			clock.Sleep(ctx, tendRetry) // the findings on the quorum and the cards tell why
			continue
		}
		wait := maxCallTimeout
		if nextReport != 0 {
			wait = min(wait, untilClusterTime(nextReport, now))
		}
		if nextDue != 0 {
			wait = min(wait, max(untilClusterTime(nextDue+advanceLag, now), tendRetry))
		}
		select {
		case <-changed:
		case <-q.workers.called:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

func (q *queueAPI) followClocks(ctx context.Context) {
	if q.Clocks == nil {
		return
	}
	for _, c := range q.Queues.Clocks() {
		q.Clocks.Follow(ctx, c)
	}
}

func (q *queueAPI) proposeOwn(ctx context.Context, commands []queue.Command) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for _, c := range commands {
		command, err := c.Encode()
		if err != nil {
			return err
		}
		if _, err := q.cluster.submitOwn(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
