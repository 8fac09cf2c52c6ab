// Package client calls the local agent through its Unix socket. The command line uses only this
// package, and Go programs can use it too. It imports only the standard library.
package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
)

// Limits of the client.
const (
	dialTimeout    = 3 * time.Second // a Unix socket accepts at once, unless its queue is full
	maxAnswerBytes = 16 << 20        // a larger answer is an error
	maxErrorBytes  = 64 << 10        // of the body of an error; the rest is ignored
	maxIdleConns   = 64              // idle connections that are kept for later calls
	idleTimeout    = 30 * time.Second
)

// Client calls one agent. It is safe for concurrent use. Every method ends when its context ends.
// A call that needs the cluster waits for it until a second before the deadline of the context, but at
// least for the agent's default of 10 s. That default also applies without a deadline. WithTimeout sets another time.
type Client struct {
	socket   string
	http     *http.Client
	key      Key       // sent with changes of the state; an empty Text means no key
	firstTry time.Time // of the Retry that has made this copy
	leaving  bool
	fence    *Fence // sent with changes of keys; may be nil

	timeout    time.Duration // of WithTimeout
	hasTimeout bool          // if not, only the deadline of the context counts

	arrivals *arrivals
}

// New returns a client for the agent that serves socketPath. New does not connect. The first call
// connects, and returns ErrUnreachable if the connection fails.
func New(socketPath string) *Client {
	dialer := &net.Dialer{Timeout: dialTimeout}
	return &Client{
		socket:   socketPath,
		arrivals: &arrivals{locks: map[string]*subscribers{}},
		http: &http.Client{
			Transport: &http.Transport{
				DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
					conn, err := dialer.DialContext(ctx, "unix", socketPath)
					if err != nil && ctx.Err() == nil {
						return nil, &dialError{socket: socketPath, err: err}
					}
					if err != nil {
						return nil, err
					}
					return bulkConn{conn}, nil
				},
				// All calls go to one host. With the default of 2 idle connections, parallel calls
				// would dial again.
				MaxIdleConnsPerHost: maxIdleConns,
				IdleConnTimeout:     idleTimeout,
				DisableCompression:  true,
			},
			// The agent never redirects. Following a redirect would change the key.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// Socket returns the path of the agent's socket.
func (c *Client) Socket() string { return c.socket }

// Close closes the idle connections. The client remains usable.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// call is one request. Names in the path are escaped.
type call struct {
	method string
	path   string
	query  url.Values
	json   any       // the body as JSON; replaces body
	body   io.Reader // its length is known, or in size
	size   int64
	reads  bool // a POST that changes nothing
	keyed  bool // the cluster stores the result with the idempotency key
}

// String returns the method and the path for an error message.
func (r call) String() string {
	path, _ := url.PathUnescape(r.path) // PathEscape made it
	return r.method + " " + path
}

// changes reports whether the outcome of the call is unknown if the answer is lost.
func (r call) changes() bool { return r.method != http.MethodGet && !r.reads }

// send returns a successful answer. The caller closes its body.
func (c *Client) send(ctx context.Context, r call) (*http.Response, error) {
	if err := c.lockLost(ctx); err != nil {
		return nil, err
	}
	if r.json != nil {
		body, err := json.Marshal(r.json)
		if err != nil {
			return nil, fmt.Errorf("%v: encode the request: %w", r, err)
		}
		r.body = bytes.NewReader(body)
	}
	req, err := http.NewRequestWithContext(ctx, r.method, "http://edgeraft"+r.path, r.body)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", r, err)
	}
	req.URL.RawQuery = r.query.Encode()
	if r.size > 0 {
		req.ContentLength = r.size
	}
	if r.keyed && c.key.Text != "" {
		// With the canonical spelling, net/http resends the request when a reused connection breaks. The caller
		// would get the second error, such as ErrUnreachable, for a change that may have taken effect.
		req.Header[strings.ToLower(api.HeaderKey)] = []string{c.key.Text}
		if c.key.Since > 0 {
			req.Header.Set(api.HeaderKeySince, strconv.FormatUint(c.key.Since, 10))
		}
	}
	if d := c.patience(ctx); d >= time.Millisecond {
		req.Header.Set(api.HeaderTimeout, fmt.Sprintf("%dms", d.Milliseconds()))
	}
	if c.leaving {
		req.Header.Set(api.HeaderLeaving, "true")
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.failure(ctx, r, err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, answerError(resp)
}

// read is send for calls that need the whole answer.
func (c *Client) read(ctx context.Context, r call) ([]byte, http.Header, error) {
	resp, err := c.send(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := readAnswer(resp)
	if err != nil {
		return nil, nil, c.failure(ctx, r, err)
	}
	if len(body) > maxAnswerBytes {
		return nil, nil, fmt.Errorf("%v: the answer is larger than %d bytes", r, maxAnswerBytes)
	}
	return body, resp.Header, nil
}

// readAnswer reads a body, or more than maxAnswerBytes of it. A known length saves the copies of a
// buffer that grows.
func readAnswer(resp *http.Response) ([]byte, error) {
	if resp.ContentLength < 0 || resp.ContentLength > maxAnswerBytes {
		return io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	}
	body := bulk.Get(int(resp.ContentLength))
	_, err := io.ReadFull(resp.Body, body)
	return body, err
}

// ask sends a call and decodes its answer, which is JSON.
func ask[T any](ctx context.Context, c *Client, r call) (T, error) {
	answer, _, err := askWithHeader[T](ctx, c, r)
	return answer, err
}

func askWithHeader[T any](ctx context.Context, c *Client, r call) (answer T, header http.Header, err error) {
	body, header, err := c.read(ctx, r)
	if err != nil {
		return answer, nil, err
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return answer, nil, fmt.Errorf("%v: the answer is not the expected JSON: %w", r, err)
	}
	return answer, header, nil
}

// failure converts a transport error to the error that the caller gets.
func (c *Client) failure(ctx context.Context, r call, err error) error {
	var dial *dialError
	if errors.As(err, &dial) {
		return dial
	}
	// url.Error repeats the method and a URL with an invented host.
	var wrapped *url.Error
	if errors.As(err, &wrapped) {
		err = wrapped.Err
	}
	if r.changes() {
		return fmt.Errorf("%v: %w: %w", r, ErrInterrupted, err)
	}
	return fmt.Errorf("%v: %w", r, cmp.Or(c.lockLost(ctx), ofConnection(err)))
}
