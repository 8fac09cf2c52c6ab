package client

import (
	"context"
	"time"
)

const (
	// agentTimeout is the time that the agent gives a call without a timeout.
	agentTimeout = 10 * time.Second
	// answerMargin lets the agent give up before its caller, because only the agent knows whether a change had an effect.
	answerMargin = time.Second
)

// WithTimeout returns a client whose calls wait for the cluster for d each, or until shortly before the deadline of
// their context. With 0, they wait for the agent's default of 10 s. It suits a context that has no deadline, or that
// covers more work than the call. The client shares the connections of c.
func (c *Client) WithTimeout(d time.Duration) *Client {
	timed := *c
	timed.timeout = d
	timed.hasTimeout = true
	return &timed
}

// patience returns how long the agent may wait for the cluster. A result of 0 or less stands for its default.
func (c *Client) patience(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return c.timeout
	}
	left := time.Until(deadline)
	left -= min(answerMargin, left/10)
	switch {
	case c.hasTimeout:
		return min(left, c.timeout)
	case left > agentTimeout:
		return left
	default:
		return 0 // a short call keeps all of its time, and ends with the error of its context
	}
}
