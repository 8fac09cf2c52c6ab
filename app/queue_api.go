package app

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

var errNoQueues = fail(http.StatusNotFound, api.CodeNotFound, "this agent has no queues")

// onQueue returns a handler for the queue that the path names.
func onQueue(serve handler) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		if s.Queues == nil {
			return nil, errNoQueues
		}
		if err := queue.CheckName(req.name); err != nil {
			return nil, err
		}
		return serve(s, ctx, req)
	}
}

// DescribeQueues returns the queues that have jobs, without their ages.
func DescribeQueues(queues *queue.App) []api.Queue { return DescribeQueuesAt(queues, 0).Queues }

// DescribeQueuesAt returns the queues at a cluster time.
func DescribeQueuesAt(queues *queue.App, now raft.Time) api.Queues {
	all := api.Queues{Queues: []api.Queue{}}
	for _, q := range queues.Summaries() {
		all.Queues = append(all.Queues, describeQueue(q, now))
	}
	for _, q := range queues.Idle() {
		all.Idle = append(all.Idle, describeQueue(q, now))
	}
	return all
}

func describeQueue(q queue.Summary, now raft.Time) api.Queue {
	shown := api.Queue{
		Name: q.Name, Bytes: q.Bytes, Full: q.Full, Untracked: !q.Tracked, Workers: q.Workers,
		Waiting: q.Waiting, Running: q.Running, Paused: q.Paused, Failed: q.Failed, Scheduled: q.Scheduled,
	}
	if q.Oldest != 0 {
		shown.OldestMS = int64(now - min(now, q.Oldest))
		shown.StillMS = int64(now - min(now, max(q.Oldest, q.Active)))
	}
	if q.Taken != 0 {
		shown.RunningMS = int64(now - min(now, q.Taken))
	}
	return shown
}

func (s *Server) describeJob(j queue.Job) api.Job {
	t := s.Queues.Times(j, s.Node.ClusterTime())
	return api.Job{
		Queue: j.Queue, ID: j.ID, State: j.State.String(), Bytes: api.BytesOf(j.Value),
		Attempts: int(j.Attempts), Device: string(j.Device()), Error: j.Reason, Ordered: j.Ordered,
		AgeMS: int64(t.Age), RunningMS: int64(t.Running), DueInMS: int64(t.DueIn), WithinMS: int64(j.Within),
	}
}

func (s *Server) listQueues(ctx context.Context, req *request) (any, error) {
	if s.Queues == nil {
		return nil, errNoQueues
	}
	if err := s.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	return lazy(func() (any, error) {
		all := DescribeQueuesAt(s.Queues, s.Node.ClusterTime())
		allowed := func(q api.Queue) bool { return req.allows(access.Queue, q.Name) }
		return api.Queues{Queues: only(all.Queues, allowed), Idle: only(all.Idle, allowed)}, nil
	}), nil
}

func (s *Server) listJobs(ctx context.Context, req *request) (any, error) {
	state := req.jobState()
	after, _ := req.uint("after")
	limit, given := req.uint("limit")
	if req.invalid != nil {
		return nil, req.invalid
	}
	if !given {
		limit = kv.MaxListItems
	}
	if limit == 0 || limit > kv.MaxListItems {
		return nil, badRequest("limit=%d: give 1 to %d, and go on with after=ID", limit, kv.MaxListItems)
	}
	if err := s.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	return lazy(func() (any, error) { return s.describeJobs(s.Queues.List(req.name, state, after, int(limit))), nil }), nil
}

func (s *Server) describeJobs(jobs []queue.Job, more bool) api.Jobs {
	answer := api.Jobs{Jobs: []api.Job{}}
	for _, j := range jobs {
		answer.Jobs = append(answer.Jobs, s.describeJob(j))
	}
	if more {
		answer.Next = jobs[len(jobs)-1].ID
	}
	return answer
}

// jobState returns 0 if the parameter is missing.
func (req *request) jobState() queue.State {
	name, given := req.query["state"]
	state, known := queue.ParseState(name)
	if given && !known {
		req.refuseValue(badRequest("state=%s: give scheduled, waiting, running, paused or failed", name))
	}
	return state
}

// changeJobs returns the handler of retry or drop.
func changeJobs(kind queue.Kind) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		id, byID := req.uint("id")
		state := req.jobState()
		if req.invalid != nil {
			return nil, req.invalid
		}
		byState := state != 0
		if byID == byState || (byID && id == 0) {
			return nil, badRequest("give either the id of a job, or a state, such as state=failed")
		}
		if kind == queue.Retry && state == queue.Failed {
			if err := s.protectDeadlines(ctx, req.name); err != nil {
				return nil, err
			}
		}
		count, err := s.changeInBatches(ctx, *req, queue.Command{Kind: kind, ID: id, Last: id, State: state})
		switch {
		case err != nil:
			return nil, err
		case byState || count > 0:
			return api.JobCount{Count: count}, nil
		case kind == queue.Retry:
			return nil, fail(http.StatusNotFound, api.CodeNotFound, "the queue %s has no failed job %d", req.name, id)
		}
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "the queue %s has no job %d", req.name, id)
	}
}

// protectDeadlines refuses a retry of all failed jobs while the rules of an earlier release would lift a deadline.
func (s *Server) protectDeadlines(ctx context.Context, name string) error {
	if s.Locks.State().Level() >= lock.LevelBatches {
		return nil
	}
	if err := s.Node.Barrier(ctx); err != nil {
		return readFailure(err)
	}
	if !s.Queues.HasFailedWithDeadline(name) {
		return nil
	}
	if err := s.cluster.useLevel(ctx, lock.LevelBatches); err != nil {
		return fmt.Errorf("a retry of all failed jobs would also run those that are too late, so retry them by their IDs: %w", err)
	}
	return nil
}

// changeInBatches derives the idempotency key of each batch from the one before. So a repeated call goes on where
// the first one broke off, and spares the jobs that were put since.
func (s *Server) changeInBatches(ctx context.Context, req request, c queue.Command) (count uint64, err error) {
	for {
		result, err := s.changeQueue(ctx, &req, c)
		if err != nil && count > 0 {
			return count, fmt.Errorf("%w: %d jobs were changed, and then: %w", raft.ErrOutcomeUnknown, count, err)
		}
		if err != nil {
			return 0, err
		}
		count += result.Count
		if result.ID == 0 {
			return count, nil
		}
		c.ID = result.ID
		c.Last = result.Last
		if req.key != "" {
			req.key = fmt.Sprintf("%x", sha256.Sum256([]byte(req.key)))
		}
	}
}

// changeQueue commits a command for the queue of the request. Each outcome but OK is an error.
func (s *Server) changeQueue(ctx context.Context, req *request, c queue.Command) (queue.Result, error) {
	c.Queue = req.name
	if err := s.cluster.needLevel(ctx, c.Level()); err != nil {
		return queue.Result{}, err
	}
	s.wantQueueRules(ctx)
	command, err := s.timed(ctx, c).Encode()
	if err != nil {
		return queue.Result{}, err
	}
	applied, err := s.cluster.submitVariant(ctx, req, command, c.Essence())
	if err != nil {
		return queue.Result{}, err
	}
	req.setHeader(api.HeaderIndex, strconv.FormatUint(uint64(applied.Index), 10))
	result := queue.ParseResult(applied.Data)
	if repeatsPut := applied.Repeated && c.Kind == queue.Put; repeatsPut && s.Queues.MayBeRemoved(c, result.ID) {
		return result, fail(http.StatusConflict, api.CodeJobLost,
			"this put has stored job %d before, but a restore has removed that job unless it was done by then; to put it again, use a new %s", result.ID, api.HeaderKey)
	}
	return result, queueRefusal(c, result.Outcome)
}

func queueRefusal(c queue.Command, outcome queue.Outcome) error {
	switch outcome {
	case queue.OK:
		return nil
	case queue.Full:
		return fail(http.StatusInsufficientStorage, api.CodeQueueFull,
			"nothing was stored, because the queue %s gets no more room in the shared state; edgeraft status shows what takes that room, and how to free it", c.Queue)
	case queue.TooMany:
		return fail(http.StatusInsufficientStorage, api.CodeQueueFull,
			"nothing was stored, because about %d queues have jobs, and %v; see edgeraft queue list", queue.MaxQueues, fair.ErrNoRoom)
	case queue.LockLost:
		return lockLost(lock.Held{Name: c.Lock, Token: c.Token})
	case queue.JobLost:
		return jobLost(c.Queue, c.ID, "was handed out again, or the receipt is wrong")
	}
	return errors.New("this device could not read the command it proposed")
}
