package client

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
)

// Objects lists the replicated objects. Package app/client/replicated runs one in a Go program.
func (c *Client) Objects(ctx context.Context) (api.Objects, error) {
	return ask[api.Objects](ctx, c, call{method: http.MethodGet, path: "/v1/objects"})
}

// Object describes an object, as a linearizable read.
func (c *Client) Object(ctx context.Context, name string) (api.Object, error) {
	return ask[api.Object](ctx, c, call{method: http.MethodGet, path: objectPath(name)})
}

// OpenObject creates an object if necessary, and switches it to a version of its code. An object
// that was created with another encoding refuses that. The encoding may be empty.
func (c *Client) OpenObject(ctx context.Context, name, encoding string, version int) (api.Object, error) {
	q := url.Values{"encoding": {encoding}, "version": {strconv.Itoa(version)}}
	return ask[api.Object](ctx, c, call{method: http.MethodPut, path: objectPath(name), query: q})
}

// DeleteObject removes an object with its checkpoint and its commands.
func (c *Client) DeleteObject(ctx context.Context, name string) error {
	_, _, err := c.read(ctx, call{method: http.MethodDelete, path: objectPath(name), keyed: true})
	return err
}

// Append commits a command of an object, if this version is in force.
func (c *Client) Append(ctx context.Context, name string, version int, command []byte) (api.Appended, error) {
	q := url.Values{"version": {strconv.Itoa(version)}}
	return ask[api.Appended](ctx, c, call{method: http.MethodPost, path: objectPath(name) + "/append", query: q, body: bytes.NewReader(command), keyed: true})
}

// StoreCheckpoint stores the state of an object after the command at a position. It may be repeated.
func (c *Client) StoreCheckpoint(ctx context.Context, name string, at api.Position, state []byte) error {
	q := url.Values{"lineage": {at.Lineage}, "number": {strconv.FormatUint(at.Number, 10)}}
	_, _, err := c.read(ctx, call{method: http.MethodPut, path: objectPath(name) + "/checkpoint", query: q, body: bytes.NewReader(state)})
	return err
}

// WatchObject calls each for the history of an object after a position, and for all that follows. The zero
// position begins with the checkpoint. Like Watch, it always returns an error.
func (c *Client) WatchObject(ctx context.Context, name string, after api.Position, each func(api.ObjectEvent) error) error {
	q := url.Values{}
	if after.Lineage != "" {
		q.Set("lineage", after.Lineage)
		q.Set("after", strconv.FormatUint(after.Number, 10))
	}
	return stream(ctx, c, objectPath(name)+"/follow", q, each)
}

func objectPath(name string) string { return "/v1/objects/" + url.PathEscape(name) }
