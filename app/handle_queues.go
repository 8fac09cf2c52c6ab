package app

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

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

// DescribeQueues returns the queues as the status shows them.
func DescribeQueues(queues *queue.App) []api.Queue {
	all := []api.Queue{}
	for _, q := range queues.Summaries() {
		all = append(all, api.Queue{Name: q.Name, Waiting: q.Waiting, Running: q.Running, Paused: q.Paused, Failed: q.Failed, Bytes: q.Bytes, Full: q.Full})
	}
	return all
}

func describeJob(j queue.Job) api.Job {
	return api.Job{
		Queue: j.Queue, ID: j.ID, State: j.State.String(), Bytes: api.BytesOf(j.Value),
		Attempts: int(j.Attempts), Device: string(j.Device()), Error: j.Reason,
	}
}

func (s *Server) listQueues(ctx context.Context, req *request) (any, error) {
	if s.Queues == nil {
		return nil, errNoQueues
	}
	if err := s.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	return lazy(func() (any, error) {
		return api.Queues{Queues: only(DescribeQueues(s.Queues), func(q api.Queue) bool { return req.allows(access.Queue, q.Name) })}, nil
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
	if err := s.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	return lazy(func() (any, error) { return describeJobs(s.Queues.List(req.name, state, after, int(limit))), nil }), nil
}

func describeJobs(jobs []queue.Job, more bool) api.Jobs {
	answer := api.Jobs{Jobs: []api.Job{}}
	for _, j := range jobs {
		answer.Jobs = append(answer.Jobs, describeJob(j))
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
		req.refuseValue(badRequest("state=%s: give waiting, running, paused or failed", name))
	}
	return state
}

func (s *Server) putJob(ctx context.Context, req *request) (any, error) {
	attempts, given := req.uint("attempts")
	if req.invalid != nil {
		return nil, req.invalid
	}
	if !given {
		attempts = api.DefaultAttempts
	}
	result, err := s.storeJob(ctx, req, queue.Command{Kind: queue.Put, Queue: req.name, Value: req.body, Attempts: attempts})
	if err == nil || s.isUnreported(req.name, result.Outcome) {
		s.refused.note("queue "+req.name, err, "edgeraft queue list")
	}
	return api.Queued{ID: result.ID}, err
}

// isUnreported reports whether a put has found no room, although the status shows no such full queue.
func (s *Server) isUnreported(name string, outcome queue.Outcome) bool {
	if outcome != queue.Full && outcome != queue.TooMany {
		return false
	}
	return !slices.ContainsFunc(s.Queues.Summaries(), func(q queue.Summary) bool { return q.Name == name && q.Full })
}

// endAttempt returns the handler of done, fail or return.
func endAttempt(kind queue.Kind) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		id, _ := req.uint("id")
		receipt, _ := req.uint("receipt")
		if req.invalid != nil {
			return nil, req.invalid
		}
		reason := strings.ToValidUTF8(string(req.body[:min(len(req.body), queue.MaxReasonBytes)]), "")
		_, err := s.changeQueue(ctx, req, queue.Command{Kind: kind, ID: id, Receipt: raft.Index(receipt), Reason: reason})
		return done{}, err
	}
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
	command, err := c.Encode()
	if err != nil {
		return queue.Result{}, err
	}
	if err := s.needQueueLevel(ctx); err != nil {
		return queue.Result{}, err
	}
	applied, err := s.submit(ctx, req, command)
	if err != nil {
		return queue.Result{}, err
	}
	req.w.Header().Set(api.HeaderIndex, strconv.FormatUint(uint64(applied.Index), 10))
	result := queue.ParseResult(applied.Data)
	return result, queueRefusal(c, result.Outcome)
}

func queueRefusal(c queue.Command, outcome queue.Outcome) error {
	switch outcome {
	case queue.OK:
		return nil
	case queue.Full:
		return fail(http.StatusInsufficientStorage, api.CodeQueueFull,
			"the job was not stored, because the queue %s would exceed its share of the room that other queues and keys leave; start workers, or remove jobs or keys; see edgeraft queue list", c.Queue)
	case queue.TooMany:
		return fail(http.StatusInsufficientStorage, api.CodeQueueFull,
			"the job was not stored, because the limit of %d queues with jobs is near, and %v; see edgeraft queue list", queue.MaxQueues, fair.ErrNoRoom)
	case queue.LockLost:
		return lockLost(lock.Held{Name: c.Lock, Token: c.Token})
	case queue.JobLost:
		return fail(http.StatusConflict, api.CodeJobLost, "job %d of the queue %s was handed out again, or the receipt is wrong; go on with the next one", c.ID, c.Queue)
	}
	return errors.New("this device could not read the command it proposed")
}
