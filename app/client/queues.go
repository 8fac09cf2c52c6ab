package client

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// maxReasonBytes is more of a reason than the agent keeps, and less than it refuses.
const maxReasonBytes = 1024

func queueCall(name, action string, query url.Values) call {
	return call{method: http.MethodPost, path: "/v1/queues/" + url.PathEscape(name) + "/" + action, query: query}
}

// Queues lists the queues that have jobs, or are subscribed.
func (c *Client) Queues(ctx context.Context) (api.Queues, error) {
	return ask[api.Queues](ctx, c, call{method: http.MethodGet, path: "/v1/queues"})
}

// Jobs lists the jobs of a queue, oldest first. The state "" stands for all.
func (c *Client) Jobs(ctx context.Context, queue, state string) ([]api.Job, error) {
	return c.jobPages(ctx, "/v1/queues/"+url.PathEscape(queue), JobSelection{State: state}.query())
}

func (c *Client) jobPages(ctx context.Context, path string, query url.Values) ([]api.Job, error) {
	all := []api.Job{}
	for {
		page, err := ask[api.Jobs](ctx, c, call{method: http.MethodGet, path: path, query: query})
		if err != nil {
			return nil, err
		}
		all = append(all, page.Jobs...)
		if page.Next == 0 {
			return all, nil
		}
		query.Set("after", strconv.FormatUint(page.Next, 10))
	}
}

// JobOptions has the options of PutJob.
type JobOptions struct {
	Attempts int // the job is set aside after so many failures; 0: api.DefaultAttempts
	// After keeps the job from beginning earlier. Time without a quorum does not count.
	After time.Duration
	// Within sets the job aside unless it is known to begin within this time, counted from the end of After. 0: no limit.
	Within time.Duration
	// Ordered makes later jobs wait until this one is done or set aside.
	Ordered bool
	// Since is the result of time.Now from which the deadline counts. Zero: the call, or that of the Retry around it.
	Since time.Time
}

func (o JobOptions) query(firstTry time.Time) url.Values {
	query := url.Values{}
	if o.Attempts != 0 {
		query.Set("attempts", strconv.Itoa(o.Attempts))
	}
	if o.After != 0 {
		query.Set("after", o.After.String())
	}
	if o.Within != 0 {
		query.Set("within", o.Within.String())
		waited := time.Since(cmp.Or(o.Since, firstTry, time.Now()))
		query.Set("uptime", max(clock.Uptime()-waited, time.Millisecond).String())
	}
	if o.Ordered {
		query.Set("ordered", "true")
	}
	return query
}

// PutJob adds a job to a queue, and returns its ID. Call it within Retry to get through a change of the leader.
func (c *Client) PutJob(ctx context.Context, queue string, value []byte, opts JobOptions) (uint64, error) {
	r := queueCall(queue, "put", opts.query(c.firstTry))
	r.body = bytes.NewReader(value)
	r.keyed = true
	queued, err := ask[api.Queued](ctx, c, r)
	return queued.ID, err
}

// TakeJob returns the job of a held lock, the same one until its attempt has ended. If the lock has none, it waits
// for up to a minute, and then returns nil. Most programs use Work of package held instead.
func (c *Client) TakeJob(ctx context.Context, queue, lock string, token uint64, wait time.Duration) (*api.Job, error) {
	query := Fence{Lock: lock, Token: token}.addTo(url.Values{"wait": {wait.String()}})
	taken, err := ask[api.Taken](ctx, c.WithTimeout(0), queueCall(queue, "take", query)) // the agent adds the timeout to wait
	return taken.Job, err
}

// FinishJob removes a job of TakeJob. It may be repeated, like FailJob and ReturnJob. If the job has been handed
// out again, the error has the code api.CodeJobLost. The agent refuses a job that runs in a batch with others.
func (c *Client) FinishJob(ctx context.Context, job api.Job) error {
	_, _, err := c.read(ctx, attemptCall(job, "done"))
	return err
}

// FailJob has a job tried again after a pause, or set aside after its last attempt.
func (c *Client) FailJob(ctx context.Context, job api.Job, reason string) error {
	return c.endAttempt(ctx, job, "fail", reason[:min(len(reason), maxReasonBytes)])
}

// ReturnJob gives a job back, without counting a failure.
func (c *Client) ReturnJob(ctx context.Context, job api.Job) error {
	return c.endAttempt(ctx, job, "return", "")
}

func (c *Client) endAttempt(ctx context.Context, job api.Job, action, reason string) error {
	r := attemptCall(job, action)
	r.body = strings.NewReader(reason)
	_, _, err := c.read(ctx, r)
	return err
}

// JobSelection names either one job, or all jobs of a state.
type JobSelection struct {
	ID    uint64
	State string
}

func (s JobSelection) query() url.Values {
	query := url.Values{}
	if s.ID != 0 {
		query.Set("id", strconv.FormatUint(s.ID, 10))
	}
	if s.State != "" {
		query.Set("state", s.State)
	}
	return query
}

// RetryJobs gives failed or paused jobs all their attempts anew.
func (c *Client) RetryJobs(ctx context.Context, queue string, jobs JobSelection) (api.JobCount, error) {
	return c.changeJobs(ctx, queue, "retry", jobs)
}

// DropJobs removes jobs.
func (c *Client) DropJobs(ctx context.Context, queue string, jobs JobSelection) (api.JobCount, error) {
	return c.changeJobs(ctx, queue, "drop", jobs)
}

func (c *Client) changeJobs(ctx context.Context, queue, action string, jobs JobSelection) (api.JobCount, error) {
	r := queueCall(queue, action, jobs.query())
	r.keyed = true
	return ask[api.JobCount](ctx, c, r)
}
