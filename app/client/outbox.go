package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// PutJobViaOutbox is PutJob, but also succeeds without a quorum. The answer then has Outbox instead of an ID: the job
// is on this device's card, and the agent forwards it later. It repeats the call after a lost answer, so it needs no Retry.
func (c *Client) PutJobViaOutbox(ctx context.Context, queue string, value []byte, opts JobOptions) (queued api.Queued, err error) {
	key := c.key
	if key == (Key{}) {
		key.Text = rand.Text() // NewKey may need a quorum, and the agent supplies Since
	}
	err = c.Retry(ctx, key, func(ctx context.Context, keyed *Client) error {
		r := queueCall(queue, "put", opts.query(keyed.firstTry))
		r.query.Set("outbox", "true")
		if deadline, ok := ctx.Deadline(); ok { // the agent turns to its outbox after half of the time
			left := time.Until(deadline).Truncate(time.Millisecond)
			r.query.Set("timeout", min(max(left, time.Millisecond), agentTimeout).String())
		}
		r.body = bytes.NewReader(value)
		r.keyed = true
		queued, err = ask[api.Queued](ctx, keyed, r)
		return err
	})
	return queued, err
}

// OutboxJobs lists the jobs of a queue in this device's outbox, oldest first. It needs no quorum.
func (c *Client) OutboxJobs(ctx context.Context, queue string) ([]api.Job, error) {
	return c.jobPages(ctx, outboxPath(queue), url.Values{})
}

// DropOutboxJobs removes all jobs of a queue from this device's outbox. It needs no quorum.
func (c *Client) DropOutboxJobs(ctx context.Context, queue string) (api.JobCount, error) {
	return ask[api.JobCount](ctx, c, call{method: http.MethodDelete, path: outboxPath(queue)})
}

func outboxPath(queue string) string { return "/v1/queues/" + url.PathEscape(queue) + "/outbox" }
