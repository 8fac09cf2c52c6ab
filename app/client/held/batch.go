package held

import (
	"context"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/raft"
)

// Batch is one attempt at one or more jobs of a queue.
type Batch struct {
	Jobs []BatchJob // oldest first
	// Fence holds while the worker's session does. Pass it to client.WithFence to store results.
	Fence client.Fence

	session  *session
	complete *atomic.Bool
}

// BatchJob is a job in a Batch.
type BatchJob struct {
	ID       uint64 // the same in each attempt
	Value    []byte
	Attempts int    // 1 at the first
	Index    uint64 // of the command, for the job of a subscription
}

// Complete says that all work on the batch is done, so it counts even if the context has ended.
func (b Batch) Complete() { b.complete.Store(true) }

// Deadline returns the time of Now by which the work must have ended. Each renewal moves it.
func (b Batch) Deadline() raft.Time { return b.session.until(endBy) }

// WorkInBatches is Work for up to size jobs at a time, which may be 1 to api.MaxBatch. It does not wait for a batch to
// fill. A batch is done as a whole. If it is not done, that counts against no job, and each of its jobs then comes alone.
func WorkInBatches(ctx context.Context, agent *client.Client, queue string, size int, opts Options, do func(context.Context, Batch) error) error {
	take := func(ctx context.Context, s *session) ([]api.Job, error) {
		return agent.TakeJobs(ctx, queue, s.Name, s.Token, size, takeWait)
	}
	return opts.work(ctx, agent, take, do)
}

func batchOf(s *session, jobs []api.Job) (Batch, error) {
	b := Batch{Fence: client.Fence{Lock: s.Name, Token: s.Token}, session: s, complete: new(atomic.Bool)}
	for _, job := range jobs {
		value, err := job.Data()
		if err != nil {
			return Batch{}, err
		}
		b.Jobs = append(b.Jobs, BatchJob{ID: job.ID, Value: value, Attempts: job.Attempts, Index: job.Index})
	}
	return b, nil
}
