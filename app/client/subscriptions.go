package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Subscribe makes each later command also a job of a queue, whose workers get all of them in order. Subscribing twice is
// harmless. While the queue is full, Propose fails with the code api.CodeQueueFull. Only the main socket has this call.
func (c *Client) Subscribe(ctx context.Context, queue string) (api.Subscription, error) {
	return c.changeSubscription(ctx, queue, "subscribe")
}

// Unsubscribe ends a subscription. The commands that its queue already has stay until they are done or dropped. A queue
// that is not subscribed has the code api.CodeNotFound.
func (c *Client) Unsubscribe(ctx context.Context, queue string) (api.Subscription, error) {
	return c.changeSubscription(ctx, queue, "unsubscribe")
}

func (c *Client) changeSubscription(ctx context.Context, queue, action string) (api.Subscription, error) {
	r := queueCall(queue, action, nil)
	r.keyed = true
	return ask[api.Subscription](ctx, c, r)
}

// AwaitRoom waits for up to a minute until the subscriptions have room for these commands, and otherwise returns the error
// that ProposeBatch would. Unlike a refused proposal, it writes nothing to the cards.
func (c *Client) AwaitRoom(ctx context.Context, commands [][]byte, wait time.Duration) error {
	bytes := 0
	for _, command := range commands {
		bytes += len(command)
	}
	query := url.Values{"commands": {strconv.Itoa(len(commands))}, "bytes": {strconv.Itoa(bytes)}, "wait": {wait.String()}}
	_, _, err := c.WithTimeout(0).read(ctx, call{method: http.MethodGet, path: "/v1/propose/room", query: query})
	return err
}
