package held

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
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

// Job is one attempt at a job of a queue.
type Job struct {
	ID       uint64 // the same in each attempt
	Value    []byte
	Attempts int // 1 at the first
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
// because many functions answer the end of their context with nil. Job.Complete prevents that.
func Work(ctx context.Context, agent *client.Client, queue string, opts Options, do func(context.Context, Job) error) error {
	return opts.inSessions(ctx, agent, func(alive context.Context, s *session) error {
		for alive.Err() == nil {
			var job *api.Job
			err := opts.persist(alive, func() (err error) {
				job, err = agent.TakeJob(alive, queue, s.Name, s.Token, takeWait)
				return err
			})
			if err != nil {
				return fmt.Errorf("take a job: %w", err)
			}
			if job != nil {
				opts.settle(ctx, agent, *job, s.attempt(alive, *job, do))
			}
		}
		return nil
	})
}

// errInterrupted is the result of an attempt that has ended by no fault of the job.
var errInterrupted = errors.New("the attempt was interrupted")

// attempt calls do while the session is sure to hold.
func (s *session) attempt(ctx context.Context, job api.Job, do func(context.Context, Job) error) error {
	value, err := job.Data()
	if err != nil {
		return err
	}
	if !s.awaitFresh(ctx) {
		return errInterrupted
	}
	work, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		s.awaitLapse(work)
		stop(ErrLost)
	}()
	var complete atomic.Bool
	fence := client.Fence{Lock: s.Name, Token: s.Token}
	err = do(work, Job{ID: job.ID, Value: value, Attempts: job.Attempts, Fence: fence, session: s, complete: &complete})
	if complete.Load() {
		return nil
	}
	if work.Err() != nil || now() >= s.until(stopAt) {
		return errInterrupted
	}
	return err
}

// awaitFresh waits for a recent renewal: the answer with the job may be older than a suspend of this process.
func (s *session) awaitFresh(ctx context.Context) bool {
	for ctx.Err() == nil {
		renewed := s.nextRenewal()
		if now() < s.until(startBy) {
			return true
		}
		select {
		case <-renewed:
		case <-ctx.Done():
		}
	}
	return false
}

func (s *session) awaitLapse(ctx context.Context) {
	for {
		left := time.Duration(int64(s.until(stopAt))-int64(now())) * time.Millisecond
		if left <= 0 || !clock.Sleep(ctx, min(left, lookEvery)) {
			return
		}
	}
}

// settle tells the cluster the result of an attempt. That counts after the end of the session, too.
func (o Options) settle(ctx context.Context, agent *client.Client, job api.Job, result error) {
	telling, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastWord, cancel) })()
	err := o.persist(telling, func() error {
		switch {
		case result == nil:
			return agent.FinishJob(telling, job)
		case errors.Is(result, errInterrupted):
			return agent.ReturnJob(telling, job)
		}
		return agent.FailJob(telling, job, result.Error())
	})
	if err != nil {
		o.report(fmt.Errorf("job %d may run again: %w", job.ID, err))
	}
}
