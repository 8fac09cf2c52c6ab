package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/internal/scope"
)

// Fence is the condition that a lock is held with a token.
type Fence struct {
	Lock  string
	Token uint64
	// Ephemeral makes the keys that are put expire when the lock ends.
	Ephemeral bool
}

// WithFence returns a client whose Put, Delete, Txn and Modify succeed only while the lock is held. Otherwise their
// error has the code api.CodeLockLost. The fence replaces that of a context from held.Lock. The client shares the
// connections of c.
func (c *Client) WithFence(f Fence) *Client {
	fenced := *c
	fenced.fence = &f
	return &fenced
}

// WithoutFence returns a context whose changes of keys do not depend on the lock of held.Lock. It still ends with ctx,
// so a change after the loss of the lock also needs context.WithoutCancel.
func WithoutFence(ctx context.Context) context.Context { return scope.With(ctx, nil) }

// addFence adds the fence of the client, or else that of the context, to the query of a change of keys.
func (c *Client) addFence(ctx context.Context, query url.Values) error {
	fence := c.fence
	if lock := scope.Of(ctx); fence == nil && lock != nil {
		if lock.Socket != c.socket {
			return fmt.Errorf("the lock %s of %s cannot fence a change through %s, which may be another cluster: "+
				"use Client.WithFence if it is the same, or client.WithoutFence for an unfenced change", lock.Name, lock.Socket, c.socket)
		}
		fence = &Fence{Lock: lock.Name, Token: lock.Token}
	}
	if fence != nil {
		fence.addTo(query)
	}
	return nil
}

func (f Fence) addTo(query url.Values) url.Values {
	query.Set("lock", f.Lock)
	query.Set("token", strconv.FormatUint(f.Token, 10))
	if f.Ephemeral {
		query.Set("ephemeral", "true")
	}
	return query
}

// lockLost returns an error with the code api.CodeLockLost if the loss of a lock has ended ctx, and otherwise nil. That
// code promises that nothing was changed. So a client with an idempotency key gets nil: an earlier try may have committed.
func (c *Client) lockLost(ctx context.Context) error {
	if c.key.Text != "" || !errors.Is(context.Cause(ctx), scope.ErrLost) {
		return nil
	}
	detail := api.ErrorDetail{Code: api.CodeLockLost, Message: "nothing was changed; acquire it anew"}
	return fmt.Errorf("%w; %w", scope.ErrLost, &Error{Status: http.StatusConflict, ErrorDetail: detail})
}
