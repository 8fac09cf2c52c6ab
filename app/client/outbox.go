package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// PutJobViaOutbox is PutJob, but also succeeds without a quorum. The answer then has Outbox instead of an ID: the job
// is on this device's card, and the agent forwards it later. It repeats the call after a lost answer, so it needs no Retry.
func (c *Client) PutJobViaOutbox(ctx context.Context, queue string, value []byte, opts JobOptions) (api.Queued, error) {
	return c.viaOutbox(ctx, opts, func(ctx context.Context, keyed *Client, query url.Values) (api.Queued, error) {
		r := queueCall(queue, "put", query)
		r.body = bytes.NewReader(value)
		r.keyed = true
		return ask[api.Queued](ctx, keyed, r)
	})
}

// viaOutbox repeats a put, and gives it the parameters of each try.
func (c *Client) viaOutbox(ctx context.Context, opts JobOptions, put func(context.Context, *Client, url.Values) (api.Queued, error)) (queued api.Queued, err error) {
	key := c.key
	if key == (Key{}) {
		key.Text = rand.Text() // NewKey may need a quorum, and the agent supplies Since
	}
	err = c.Retry(ctx, key, func(ctx context.Context, keyed *Client) error {
		query := opts.query(keyed.firstTry)
		query.Set("outbox", "true")
		if deadline, ok := ctx.Deadline(); ok { // the agent turns to its outbox after half of the time
			left := time.Until(deadline).Truncate(time.Millisecond)
			query.Set("timeout", min(max(left, time.Millisecond), agentTimeout).String())
		}
		queued, err = put(ctx, keyed, query)
		return err
	})
	return queued, err
}

// OutboxJobs lists the jobs of a queue in this device's outbox, oldest first. It needs no quorum. An outbox may
// have more jobs than fit into memory, which OutboxPage reads in parts.
func (c *Client) OutboxJobs(ctx context.Context, queue string) ([]api.Job, error) {
	return c.jobPages(ctx, outboxPath(queue), url.Values{})
}

// OutboxPage returns one page of OutboxJobs. after is 0, or the Next of the page before.
func (c *Client) OutboxPage(ctx context.Context, queue string, after uint64) (api.Jobs, error) {
	return ask[api.Jobs](ctx, c, call{method: http.MethodGet, path: outboxPath(queue), query: url.Values{"after": {strconv.FormatUint(after, 10)}}})
}

// DropOutboxJobs removes all jobs of a queue from this device's outbox. It needs no quorum.
func (c *Client) DropOutboxJobs(ctx context.Context, queue string) (api.JobCount, error) {
	return ask[api.JobCount](ctx, c, call{method: http.MethodDelete, path: outboxPath(queue)})
}

func outboxPath(queue string) string { return "/v1/queues/" + url.PathEscape(queue) + "/outbox" }
