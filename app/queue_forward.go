package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/internal/outbox"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// maxBatchBytes lets a batch pass a slow link within callTimeout.
	maxBatchBytes = 32 << 10
	// outboxPause is the shortest time between two rounds that move nothing.
	outboxPause = 2 * time.Second
	// refusedPause is how long refused jobs wait while the state of the cluster stays the same. Each round costs
	// packets, and most refusals end only with a new entry.
	refusedPause = time.Minute
)

var errNoQuorumHeard = fmt.Errorf("this device reaches no quorum: %w", raft.ErrNoLeader)

// forwarder carries the jobs of the outbox to the cluster. It belongs to one goroutine.
type forwarder struct {
	*queueAPI
	planners map[string]outbox.Planner // for each line

	// The cluster has refused all lines at the index refusedAt, and will probably do so until refusedUntil.
	refusedAt    raft.Index
	refusedUntil time.Time
}

// forwardOutbox runs until ctx ends.
func (q *queueAPI) forwardOutbox(ctx context.Context) {
	f := forwarder{queueAPI: q}
	for q.outbox != nil && ctx.Err() == nil {
		retry := time.After(outboxPause) // a round that has waited for a leader needs no further pause
		backlogs := q.outbox.State().Backlogs
		moved := len(backlogs) > 0 && !f.isStillRefused() && f.round(ctx, backlogs)
		clean := q.outbox.Sweep()
		if moved {
			continue
		}
		if len(backlogs) == 0 && clean {
			retry = nil
		}
		select {
		case <-retry:
		case <-q.outbox.NewBacklog:
			f.refusedUntil = time.Time{}
		case <-ctx.Done():
		}
	}
}

// isStillRefused goes by the state of this device, and sends nothing.
func (f *forwarder) isStillRefused() bool {
	return f.Store.Applied() == f.refusedAt && time.Now().Before(f.refusedUntil)
}

// round gives each line one proposal, so that none holds up another. It reports whether any has moved.
func (f *forwarder) round(ctx context.Context, backlogs []outbox.Backlog) (moved bool) {
	reading, cancel := context.WithTimeout(ctx, callTimeout) // the patience of confirm grows with the heartbeat
	unconfirmed := f.cluster.confirm(reading)                // a plan needs the keys that the cluster has now
	cancel()
	f.refusedAt = f.Store.Applied()
	f.refusedUntil = time.Now().Add(refusedPause)
	before := f.planners
	f.planners = make(map[string]outbox.Planner, len(backlogs))
	for _, backlog := range backlogs {
		planner := before[backlog.Queue]
		err := unconfirmed
		if err == nil {
			err = f.forward(ctx, backlog, &planner)
		}
		f.planners[backlog.Queue] = planner
		if err != nil {
			f.outbox.Stalled(backlog.Queue, obstacleOf(err))
		}
		if err == nil || unconfirmed != nil || errors.Is(obstacleOf(err), errNoQuorumHeard) {
			f.refusedUntil = time.Time{}
		}
		moved = moved || err == nil
	}
	return moved
}

// obstacleOf gives one name to all errors that end when a quorum answers.
func obstacleOf(err error) error {
	switch failureOf(err).Code {
	case api.CodeNoLeader, api.CodeOutcomeUnknown, api.CodeStopping, api.CodeTooMany, api.CodeKeyForgotten:
		return errNoQuorumHeard
	}
	return err
}

// forward proposes the first jobs of a line. After nil, the next step may follow at once.
func (f *forwarder) forward(ctx context.Context, backlog outbox.Backlog, planner *outbox.Planner) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	front, _, err := f.outbox.Read(backlog.Queue, 0, queue.MaxJobsInPut, min(maxBatchBytes, f.MaxValueBytes))
	if len(front) == 0 {
		return err
	}
	f.wantNewestRules(ctx)
	plan := planner.Plan(front, f.cluster.knowsKey, f.Locks.State().Level() >= lock.LevelWorkers)
	result, err := f.proposePlan(ctx, backlog, plan)
	switch {
	case err == nil && plan.Grouped:
		f.outbox.Forwarded(backlog, plan.Jobs[:min(result.Count, uint64(len(plan.Jobs)))])
	case err == nil, failureOf(err).Code == api.CodeJobLost: // it was committed, and a restore has removed it
		f.outbox.Forwarded(backlog, plan.Jobs[:1])
	case isKeyReused(err), result.Outcome != queue.OK:
		planner.Refused()
		if !plan.Known {
			return err
		}
	default:
		return err
	}
	return nil
}

// proposePlan has an Outcome in its result only if the cluster has decided. It proposes nothing that is sure to be
// refused, so jobs that wait for room cost no writes.
func (f *forwarder) proposePlan(ctx context.Context, backlog outbox.Backlog, plan outbox.Proposal) (result queue.Result, err error) {
	puts, err := putsOf(plan.Jobs)
	if err != nil {
		return result, err
	}
	level := max(f.Locks.State().Level(), lock.LevelQueues) // asking the members would hold up the other lines
	if i := slices.IndexFunc(puts, func(put queue.Command) bool { return put.Level() > level }); i >= 0 {
		puts = puts[:i]
	}
	if len(puts) == 0 {
		return result, fmt.Errorf("%w: a batch, or a job with a time or an order, waits until all members run and are upgraded; see edgeraft members list", ErrUpgradeNeeded)
	}
	c := puts[0]
	if err := f.cluster.useLevel(ctx, c.Level()); err != nil { // f.change would report that a program was refused
		return result, err
	}
	if plan.Known {
		puts = puts[:1] // enough to get the first result
	}
	fitting := f.Queues.Fitting(puts)
	if plan.Grouped {
		c = queue.Command{Kind: queue.PutMany, Queue: backlog.Queue, Jobs: puts[:max(fitting, 1)]}
	}
	propose := func() (err error) {
		result, err = f.change(ctx, &request{name: backlog.Queue, key: plan.Key, since: f.keySince()}, c)
		return err
	}
	switch {
	case plan.Known:
		err = propose()
	case fitting == 0:
		err = errNoBytes
	default:
		err = f.admitJob(ctx, backlog.User, c, propose)
	}
	switch {
	case errors.Is(err, errNoBytes):
		err = queueRefusal(c, queue.Full)
	case errors.Is(err, fair.ErrNoRoom):
		err = queueRefusal(c, queue.TooMany)
	}
	return result, err
}

func putsOf(jobs []outbox.Job) ([]queue.Command, error) {
	puts := make([]queue.Command, len(jobs))
	for i, j := range jobs {
		var ok bool
		if puts[i], ok = queue.Decode(j.Command); !ok {
			return nil, fmt.Errorf("%w: a later release has put a job into this outbox; upgrade edgeraft on this device", ErrUpgradeNeeded)
		}
	}
	return puts, nil
}
