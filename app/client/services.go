package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
)

// longPoll is the timeout of calls that wait for a change.
const longPoll = "60s"

func servicePath(name string) string { return "/v1/services/" + url.PathEscape(name) }

func lockPath(name, action string) string { return "/v1/locks/" + url.PathEscape(name) + "/" + action }

func number(n uint64) []string { return []string{strconv.FormatUint(n, 10)} }

// Service returns the definition of a service. With the Tag of an earlier answer as after, it waits
// up to a minute for a change.
func (c *Client) Service(ctx context.Context, name, after string) (api.ServiceOrder, error) {
	r := call{method: http.MethodGet, path: servicePath(name)}
	if after != "" {
		r.query = url.Values{"after": {after}, "timeout": {longPoll}}
	}
	return ask[api.ServiceOrder](ctx, c, r)
}

// DefineService stores a definition. If spec.Version is not the present one, the error has the code
// api.CodeCompareFailed. Only root may call it.
func (c *Client) DefineService(ctx context.Context, spec api.ServiceSpec) error {
	_, _, err := c.read(ctx, call{method: http.MethodPut, path: servicePath(spec.Name), json: spec})
	return err
}

// DeleteService removes a definition. Only root may call it.
func (c *Client) DeleteService(ctx context.Context, name string) error {
	_, _, err := c.read(ctx, call{method: http.MethodDelete, path: servicePath(name)})
	return err
}

// AnnounceShutdown tells the cluster that this device shuts down. If the quorum ends with it, all services stop,
// and the call waits up to a minute for that. Only root may call it.
func (c *Client) AnnounceShutdown(ctx context.Context) error {
	_, _, err := c.read(ctx, call{method: http.MethodPost, path: "/v1/shutdown", query: url.Values{"timeout": {longPoll}}})
	return err
}

// Drain sets whether the member with this ID is drained. A drained device acquires no lock. Only root
// may call it.
func (c *Client) Drain(ctx context.Context, id string, drained bool) error {
	method := http.MethodDelete
	if drained {
		method = http.MethodPut
	}
	_, _, err := c.read(ctx, call{method: method, path: "/v1/members/" + url.PathEscape(id) + "/drain"})
	return err
}

// PinLock pins the lock of a service to this device. After a success the caller needs no renewals.
func (c *Client) PinLock(ctx context.Context, name string, token uint64) (api.Lock, error) {
	return c.lock(ctx, name, "pin", url.Values{"token": number(token)})
}

// UnpinLock removes a pin that its holder has given up. With force it works on any device, and frees
// the lock: the caller must know that the holder is off.
func (c *Client) UnpinLock(ctx context.Context, name string, pin uint64, force bool) error {
	_, err := c.lock(ctx, name, "unpin", url.Values{"pin": number(pin), "force": {strconv.FormatBool(force)}})
	return err
}

// ReportProgram tells the agent the state of a lock's program. The report stands while the call lasts,
// and a moment longer. The call returns when the lock changes, and otherwise after some seconds.
// wrapper is a random number that tells the wrappers of one lock apart, and seq grows with each call.
func (c *Client) ReportProgram(ctx context.Context, name string, wrapper, seq uint64, report api.ProgramReport) (api.Lock, error) {
	return ask[api.Lock](ctx, c.WithTimeout(0), call{
		method: http.MethodPost, path: lockPath(name, "report"), query: url.Values{"wrapper": number(wrapper), "seq": number(seq)},
		json: report, reads: true,
	})
}
