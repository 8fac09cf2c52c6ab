package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/edgeraft/edgeraft/app/api"
)

// Data returns the devices that have the current data of a lock. With the Tag of an earlier answer as
// after, it waits up to a minute for a change.
func (c *Client) Data(ctx context.Context, name, after string) (api.DataSet, error) {
	r := call{method: http.MethodGet, path: lockPath(name, "data")}
	if after != "" {
		r.query = url.Values{"after": {after}, "timeout": {longPoll}}
	}
	return ask[api.DataSet](ctx, c, r)
}

// ChangeData changes these devices, and returns the state after the change or a later one. If the
// Revision is not the present one, the error has the code api.CodeCompareFailed.
func (c *Client) ChangeData(ctx context.Context, name string, change api.DataChange) (api.DataSet, error) {
	return ask[api.DataSet](ctx, c, call{method: http.MethodPut, path: lockPath(name, "data"), json: change})
}

// ForgetData lets every device take a lock again, whatever its folders contain. It changes no file.
func (c *Client) ForgetData(ctx context.Context, name string) error {
	set, err := c.Data(ctx, name, "")
	if err == nil && set.ID != "" {
		_, err = c.ChangeData(ctx, name, api.DataChange{Revision: set.Revision})
	}
	return err
}
