package client

import (
	"context"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
)

// ChangeKeys takes one step of a key rotation. The agent applies it to the invitation.
//
// Deprecated: Use Invite, UseInvitation or ShutOut.
func (c *Client) ChangeKeys(ctx context.Context, change api.KeyChange) (api.KeyChanged, error) {
	return ask[api.KeyChanged](ctx, c, call{method: http.MethodPost, path: "/v1/keys", json: change})
}
