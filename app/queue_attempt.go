package app

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// attempt reads the parameters that name an attempt at a job.
func (req *request) attempt() (id uint64, receipt raft.Index) {
	id, _ = req.uint("id")
	number, _ := req.uint("receipt")
	if id == 0 || number == 0 {
		req.refuseValue(badRequest("give the id and the receipt that came with the job"))
	}
	return id, raft.Index(number)
}

func (req *request) isLeaving() bool { return req.r.Header.Get(api.HeaderLeaving) == "true" }

// ownJob returns the job of the attempt that a request names.
func (q *queueAPI) ownJob(ctx context.Context, req *request) (queue.Job, <-chan struct{}, error) {
	id, receipt := req.attempt()
	if req.invalid != nil {
		return queue.Job{}, nil, req.invalid
	}
	j, isLast, changed, err := q.findAttempt(ctx, req.name, id, receipt)
	if err == nil && !isLast {
		return j, nil, jobLost(req.name, id, "was removed, or handed out again")
	}
	return j, changed, err
}

// findAttempt is queue.App.Attempt for an agent that may have just started, and not know the attempt yet.
func (q *queueAPI) findAttempt(ctx context.Context, name string, id uint64, receipt raft.Index) (j queue.Job, isLast bool, changed <-chan struct{}, err error) {
	if j, isLast, changed = q.Queues.Attempt(name, id, receipt); isLast {
		return j, true, changed, nil
	}
	if err := q.Node.Barrier(ctx); err != nil {
		return queue.Job{}, false, nil, readFailure(err)
	}
	j, isLast, changed = q.Queues.Attempt(name, id, receipt)
	return j, isLast, changed, nil
}

func jobLost(name string, id uint64, why string) error {
	return fail(http.StatusConflict, api.CodeJobLost, "job %d of the queue %s %s; go on with the next one", id, name, why)
}

// begin tells a worker whether it may still begin its job. The worker asks because the answer to its take may have
// waited for a long time.
func (q *queueAPI) begin(ctx context.Context, req *request) (any, error) {
	// The index is read before anything waits, because the call shows only that the worker was alive when the call
	// arrived.
	arrived := q.Store.Applied()
	j, _, err := q.ownJob(ctx, req)
	if err != nil {
		return nil, err
	}
	if j.State != queue.Running {
		return nil, jobLost(j.Queue, j.ID, "was taken back")
	}
	inTime, err := q.expireIfLate(ctx, req, j)
	if err != nil {
		return nil, err
	}
	if !inTime {
		return nil, jobLost(j.Queue, j.ID, "is too late to begin, and was set aside")
	}
	q.workers.Sends(j)
	q.hearWorker(j.Token, arrived)
	return done{}, nil
}

// expireIfLate sets a running job aside, unless its deadline is known to be ahead.
func (q *queueAPI) expireIfLate(ctx context.Context, req *request, j queue.Job) (inTime bool, err error) {
	if j.Within == 0 {
		return true, nil
	}
	if q.Clocks != nil {
		inTime, err = q.Clocks.IsAhead(ctx, j.Deadline)
	}
	if inTime || err != nil {
		return inTime, readFailure(err)
	}
	result, err := q.change(ctx, req, queue.Command{Kind: queue.Expire, ID: j.ID, Receipt: j.Receipt})
	if result.Outcome == queue.JobLost {
		return false, nil
	}
	return false, err
}

// watch waits while a worker does its job, and fails when the job is gone. It returns early when another worker waits
// for a sign of life from the caller, because the caller's next call gives that sign.
func (q *queueAPI) watch(_ context.Context, req *request) (any, error) {
	arrived := q.Store.Applied()
	wait := req.wait()
	until := time.Now().Add(wait)
	ctx, cancel := context.WithTimeout(req.r.Context(), wait+req.timeout)
	defer cancel()
	for first := true; ; first = false {
		j, changed, err := q.ownJob(ctx, req)
		if err != nil {
			return nil, err
		}
		vouches := j.State == queue.Running && !req.isLeaving()
		// Only the arrival of a call is a sign of life. The worker may hang while the call waits.
		if first && vouches {
			q.workers.Sends(j)
			q.hearWorker(j.Token, arrived)
		}
		awaited := vouches && q.workers.Awaits(j, q.Node.ClusterTime())
		if awaited || time.Until(until) <= 0 {
			return done{}, nil
		}
		if err := req.awaitChange(ctx, changed, time.Until(until)); err != nil {
			return nil, err
		}
	}
}

// endAttempt returns the handler of done, fail or return.
func endAttempt(kind queue.Kind) handlerOf[*queueAPI] {
	return func(q *queueAPI, ctx context.Context, req *request) (any, error) {
		c := queue.Command{Kind: kind}
		c.ID, c.Receipt = req.attempt()
		if last, given := req.uint("last"); given && last > c.ID {
			c.Last = last
		}
		c.Reason = strings.ToValidUTF8(string(req.body[:min(len(req.body), queue.MaxReasonBytes)]), "")
		c.Unstarted = req.query["started"] != "" && !req.flag("started")
		if req.invalid != nil {
			return nil, req.invalid
		}
		if kind == queue.Done {
			return done{}, q.finish(ctx, req, c)
		}
		_, err := q.change(ctx, req, c)
		return done{}, err
	}
}

// finish commits a Done. For a batch, the Done must name all of it, and come while it runs. If the worker's lock ends
// between this check and the commit, the Done still removes only jobs that it names.
func (q *queueAPI) finish(ctx context.Context, req *request, c queue.Command) error {
	j, isLast, _, err := q.findAttempt(ctx, req.name, c.ID, c.Receipt)
	if err != nil {
		return err
	}
	c.Queue = req.name
	if isLast && j.State == queue.Running {
		err = checkWholeBatch(c, q.Queues.Batch(j))
	} else if q.Queues.HasJobsOf(c) {
		// The worker may have ended the batch itself because one job has failed, and nothing stored tells which.
		err = jobLost(req.name, c.ID, "is in a batch that has ended, so its jobs come again")
	}
	if err != nil {
		return err
	}
	// As a batch of one, a command whose attempt has ended is removed only from the front, and so leaves no gap.
	if j.Index != 0 {
		c.Last = max(c.Last, c.ID)
	}
	_, err = q.change(ctx, req, c)
	return err
}

// checkWholeBatch refuses a Done that names only a part of its running batch.
func checkWholeBatch(c queue.Command, batch []queue.Job) error {
	if len(batch) < 2 {
		return nil
	}
	first := batch[0].ID
	last := batch[len(batch)-1].ID
	if c.ID == first && c.Last == last {
		return nil
	}
	return badRequest("job %d is in a batch, which is done only as a whole; after the work on all its jobs, give id=%d and last=%d, or call FinishBatch in Go", c.ID, first, last)
}
