package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// ProposeBatch commits up to api.MaxBatch commands under one index: all of them, in order, or none. Call it within
// Retry to get through a change of the leader.
func (c *Client) ProposeBatch(ctx context.Context, commands [][]byte) (api.Applied, error) {
	return askForBatch[api.Applied](ctx, c, call{method: http.MethodPost, path: "/v1/propose/batch"}, commands)
}

// PutJobs is PutJob for up to api.MaxBatch jobs: it stores all of them, in order, or none. It returns the ID of the
// first, and the others have the next IDs.
func (c *Client) PutJobs(ctx context.Context, queue string, values [][]byte, opts JobOptions) (uint64, error) {
	queued, err := askForBatch[api.Queued](ctx, c, queueCall(queue, "put/batch", opts.query(c.firstTry)), values)
	return queued.ID, err
}

// PutJobsViaOutbox is PutJobViaOutbox for a batch, as in PutJobs.
func (c *Client) PutJobsViaOutbox(ctx context.Context, queue string, values [][]byte, opts JobOptions) (api.Queued, error) {
	return c.viaOutbox(ctx, opts, func(ctx context.Context, keyed *Client, query url.Values) (api.Queued, error) {
		return askForBatch[api.Queued](ctx, keyed, queueCall(queue, "put/batch", query), values)
	})
}

func askForBatch[T any](ctx context.Context, c *Client, r call, values [][]byte) (T, error) {
	r.json = api.BatchOf(values)
	r.keyed = true
	return ask[T](ctx, c, r)
}

// TakeJobs is TakeJob for a batch of up to size jobs. BeginJob, WatchJob, FinishBatch, FailJob and ReturnJob take its
// first job, and count for the whole batch. Most programs use WorkInBatches of package held instead.
func (c *Client) TakeJobs(ctx context.Context, queue, lock string, token uint64, size int, wait time.Duration) ([]api.Job, error) {
	query := Fence{Lock: lock, Token: token}.addTo(url.Values{"wait": {wait.String()}, "batch": {strconv.Itoa(size)}})
	taken, err := ask[api.Jobs](ctx, c.WithTimeout(0), queueCall(queue, "take", query)) // the agent adds the timeout to wait
	return taken.Jobs, err
}

// FinishBatch removes all jobs of a TakeJobs, given the first of them. It may be repeated, and fails like FinishJob.
func (c *Client) FinishBatch(ctx context.Context, first api.Job) error {
	r := attemptCall(first, "done")
	if first.Last != 0 {
		r.query.Set("last", strconv.FormatUint(first.Last, 10))
	}
	_, _, err := c.read(ctx, r)
	return err
}
