package held

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// takeWait is the longest wait that the agent allows.
	takeWait = time.Minute
	// lastWord is the time in which a worker that has to end still tries to report on its job.
	lastWord = 5 * time.Second
)

// Times after the last renewal, in hundredths of the TTL. Another worker may get the job after the whole TTL.
const (
	startBy = 25
	stopAt  = 50
	endBy   = 80
)

var (
	// ErrJobGone is the cause of a cancelled context: the job was dropped, or is no longer this worker's.
	ErrJobGone = errors.New("the job was dropped, or has gone back to its queue")
	// ErrMaxTime is the cause of a context that has ended after Options.MaxTime.
	ErrMaxTime = errors.New("stopped at the time limit")
	// ErrCannotStart, in the result of a function of Work, says that this worker can do no job, and has not touched
	// this one. The job goes back without a failure, and Work returns the error.
	ErrCannotStart = errors.New("the work cannot start")
)

// Job is one attempt at a job of a queue.
type Job struct {
	ID       uint64 // the same in each attempt
	Value    []byte
	Attempts int    // 1 at the first
	Index    uint64 // of the command, for the job of a subscription
	// Fence holds while the worker's session does. Pass it to client.WithFence to store results.
	Fence client.Fence

	session  *session
	complete *atomic.Bool
}

// Complete says that all work on the job is done, so it counts even if the context has ended.
func (j Job) Complete() { j.complete.Store(true) }

// Deadline returns the time of Now by which the work must have ended. Each renewal moves it.
func (j Job) Deadline() raft.Time { return j.session.until(endBy) }

// Work calls do for the jobs of a queue, one at a time, until ctx ends. Then it returns nil. It goes on through
// outages, and restarts of the agent.
//
// A job is done if do returns nil, and has failed otherwise. The context of do ends with ctx, or after half of the TTL
// without contact with the cluster. do must then return by the Deadline, and the job is given back whatever it returns,
// because many functions answer the end of their context with nil. Job.Complete prevents that. The context also ends
// when the job is dropped, and after Options.MaxTime. context.Cause tells the reason.
func Work(ctx context.Context, agent *client.Client, queue string, opts Options, do func(context.Context, Job) error) error {
	take := func(ctx context.Context, s *session) ([]api.Job, error) {
		job, err := agent.TakeJob(ctx, queue, s.Name, s.Token, takeWait)
		if job == nil {
			return nil, err
		}
		return []api.Job{*job}, err
	}
	return opts.work(ctx, agent, take, func(ctx context.Context, b Batch) error {
		only := b.Jobs[0]
		return do(ctx, Job{ID: only.ID, Value: only.Value, Attempts: only.Attempts, Index: only.Index, Fence: b.Fence, session: b.session, complete: b.complete})
	})
}

// work is the loop of a worker. The first job of a batch stands for all of them in the calls to the agent.
func (o Options) work(ctx context.Context, agent *client.Client, take func(context.Context, *session) ([]api.Job, error), do func(context.Context, Batch) error) error {
	return o.inSessions(ctx, agent, func(alive context.Context, s *session) error {
		for alive.Err() == nil {
			var jobs []api.Job
			err := o.persist(alive, func() (err error) {
				jobs, err = take(alive, s)
				return err
			})
			if err != nil {
				return fmt.Errorf("take a job: %w", err)
			}
			if len(jobs) == 0 {
				continue
			}
			result, reason := o.attempt(alive, s, jobs, do)
			o.settle(ctx, agent, jobs[0], result, reason)
			if result == unstarted {
				return fmt.Errorf("begin job %d: %w", jobs[0].ID, reason)
			}
		}
		return nil
	})
}

// settle tells the cluster the result of an attempt. That counts after the end of the session, too.
func (o Options) settle(ctx context.Context, agent *client.Client, job api.Job, result outcome, reason error) {
	telling, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastWord, cancel) })()
	err := o.persist(telling, func() error {
		switch result {
		case done:
			return agent.FinishBatch(telling, job)
		case failed:
			return agent.FailJob(telling, job, reason.Error())
		case interrupted:
			return agent.ReturnJob(telling, job)
		case unstarted:
			return agent.ReturnUnstartedJob(telling, job)
		default:
			return nil
		}
	})
	if err != nil && result != unstarted {
		o.report(fmt.Errorf("job %d may run again: %w", job.ID, err))
	}
}
