package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/raft"
)

// task is one run of a worker's command, for a job or a batch.
type task struct {
	name     string // for people
	attempt  int
	input    []byte
	env      []string
	fence    client.Fence
	deadline func() raft.Time
}

// batchLine is one line of the input for a batch.
type batchLine struct {
	ID uint64 `json:"id"`
	api.Bytes
	Index uint64 `json:"index,omitempty"`
}

func (w Worker) forEachTask(ctx context.Context, opts held.Options, do func(context.Context, task) error) error {
	if w.Batch == 0 {
		return held.Work(ctx, w.Agent, w.Queue, opts, func(work context.Context, job held.Job) error { return do(work, jobTask(job)) })
	}
	return held.WorkInBatches(ctx, w.Agent, w.Queue, w.Batch, opts, func(work context.Context, batch held.Batch) error {
		t, err := batchTask(batch)
		if err != nil {
			return err
		}
		return do(work, t)
	})
}

func jobTask(job held.Job) task {
	t := task{
		name: fmt.Sprintf("job %d", job.ID), attempt: job.Attempts, input: job.Value, fence: job.Fence, deadline: job.Deadline,
		env: []string{"EDGERAFT_JOB=" + strconv.FormatUint(job.ID, 10), "EDGERAFT_ATTEMPT=" + strconv.Itoa(job.Attempts)},
	}
	if job.Index != 0 {
		t.env = append(t.env, "EDGERAFT_INDEX="+strconv.FormatUint(job.Index, 10))
	}
	return t
}

func batchTask(batch held.Batch) (task, error) {
	var input bytes.Buffer
	lines := json.NewEncoder(&input)
	lines.SetEscapeHTML(false)
	for _, job := range batch.Jobs {
		if err := lines.Encode(batchLine{job.ID, api.BytesOf(job.Value), job.Index}); err != nil {
			return task{}, fmt.Errorf("encode job %d: %w", job.ID, err)
		}
	}
	first := batch.Jobs[0]
	name := fmt.Sprintf("job %d", first.ID)
	if n := len(batch.Jobs); n > 1 {
		name = fmt.Sprintf("the batch of jobs %d to %d", first.ID, batch.Jobs[n-1].ID)
	}
	return task{name: name, attempt: first.Attempts, input: input.Bytes(), fence: batch.Fence, deadline: batch.Deadline}, nil
}
