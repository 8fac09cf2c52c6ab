package client

import (
	"cmp"
	"context"
	"time"
)

const (
	// agentTimeout is the time that the agent gives a call without a timeout.
	agentTimeout = 10 * time.Second
	// answerMargin lets the agent give up before its caller, because only the agent knows whether a change had an effect.
	answerMargin = time.Second
)

// WithTimeout returns a client whose calls wait for the cluster for d each, unless their context ends first. With 0,
// or less than 10 s, they wait for the agent's default of 10 s. It suits a context that has no deadline, or that
// covers more work than the call. The client shares the connections of c.
func (c *Client) WithTimeout(d time.Duration) *Client {
	timed := *c
	timed.timeout = max(d, agentTimeout)
	return &timed
}

// patience returns how long the agent may wait for the cluster. A result below agentTimeout is not sent, so that a
// short call keeps all of its time.
func (c *Client) patience(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return c.timeout
	}
	left := time.Until(deadline) - answerMargin
	return min(left, cmp.Or(c.timeout, left))
}
