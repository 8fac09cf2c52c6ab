package client

import (
	"context"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
)

// Access returns the state of the device's limited sockets.
func (c *Client) Access(ctx context.Context) (api.Access, error) {
	return ask[api.Access](ctx, c, call{method: http.MethodGet, path: "/v1/access"})
}

// ReloadAccess has the agent read its grants again. It returns when their sockets are open, and those of
// removed grants are closed.
func (c *Client) ReloadAccess(ctx context.Context) (api.Access, error) {
	return ask[api.Access](ctx, c, call{method: http.MethodPost, path: "/v1/access", reads: true})
}
