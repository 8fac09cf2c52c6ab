package client

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// servePause is the pause of ServeProgram after an error of the agent.
	servePause = 500 * time.Millisecond
	// firstPoll is the timeout with which ServeProgram asks for the calls from before its start.
	firstPoll = "1s"
)

// CallProgram sends a request to the wrapper or supervisor of a lock on the device with the ID to, and
// returns its answer. The request may arrive more than once.
func (c *Client) CallProgram(ctx context.Context, name, topic, to string, request []byte) ([]byte, error) {
	answer, _, err := c.read(ctx, call{
		method: http.MethodPost, path: lockPath(name, "call"), query: url.Values{"topic": {topic}, "to": {to}, "timeout": {longPoll}},
		body: bytes.NewReader(request), reads: true,
	})
	return answer, err
}

// ServeProgram answers the calls of CallProgram for one topic, one at a time, until ctx ends. from is
// the ID of the calling device. serve owns the request. ServeProgram outlasts restarts of the agent.
func (c *Client) ServeProgram(ctx context.Context, name, topic string, serve func(ctx context.Context, from string, request []byte) ([]byte, error)) {
	arrived, unsubscribe := c.subscribe(name, topic)
	defer unsubscribe()
	for wait := firstPoll; ctx.Err() == nil; wait = longPoll {
		request, header, err := c.read(ctx, call{
			method: http.MethodPost, path: lockPath(name, "serve"), query: url.Values{"topic": {topic}, "timeout": {wait}}, reads: true,
		})
		if err != nil {
			clock.Sleep(ctx, servePause)
			continue
		}
		if header.Get(api.HeaderCall) == "" { // no call came
			select {
			case <-arrived:
			case <-ctx.Done():
			}
			continue
		}
		query := url.Values{"call": {header.Get(api.HeaderCall)}}
		answer, err := serve(ctx, header.Get(api.HeaderFrom), request)
		if err != nil {
			answer = []byte(err.Error())
			query.Set("failed", "true")
		}
		// After an error the caller's own timeout ends its call.
		_, _, _ = c.read(ctx, call{method: http.MethodPost, path: lockPath(name, "answer"), query: query, body: bytes.NewReader(answer)})
	}
}
