package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
)

// maxLineBytes bounds one event: 1 MiB for the largest value, times 6 for the worst escaping in
// JSON, plus 1 MiB for the rest of the line.
const maxLineBytes = 7 << 20

// WatchOptions selects the events of a watch.
type WatchOptions struct {
	// From is the first index of the watch. 0 means only new events: none that was acknowledged before
	// the call. If the agent has dropped the index, the error is an *Error with code "compacted" and
	// ResumeFrom. An index beyond the next one of the log has the code "unknown_position".
	From uint64
	// Position stands in place of From. It is the Position of the last event that the reader has had, or api.Oldest.
	Position string
	// Prefix limits the events to keys with this prefix. It may be empty.
	Prefix string
	// Current begins with the present keys as events of kind api.KindPresent, and then one event of
	// kind api.KindCurrent. From and Position must not be set. With Stale and without a leader, an event of kind
	// api.KindProgress follows the keys, and api.KindCurrent comes when there is a leader again.
	Current bool
	// Cluster is the ID of the cluster to which From belongs, if it is known. Another cluster, also a
	// recovered one, then answers with the code "unknown_position".
	Cluster string
	// Stale begins at the state of this device. Otherwise new and present events wait for a leader.
	Stale bool
	// Progress adds events of the kinds api.KindCurrent, api.KindProgress and api.KindNoLeader.
	Progress bool
	// Commands leaves out the changes of keys. The agent keeps the newest commands apart from those, so From reaches
	// further back. Prefix and Current must not be set.
	Commands bool
}

// Watch calls each for every event, in order of index, without gap or repeat. It ends when the
// context ends, each returns an error, or the agent ends the stream. It always returns an error. To
// continue later, pass the last Position that an event had. A reader that has missed events gets an *Error with code
// "compacted". For commands that must arrive, use Subscribe.
func (c *Client) Watch(ctx context.Context, opts WatchOptions, each func(api.Event) error) error {
	return stream(ctx, c, "/v1/watch", opts.query(), each)
}

// WatchLines is like Watch, but passes each event as its line of JSON, without the newline.
func (c *Client) WatchLines(ctx context.Context, opts WatchOptions, each func(line []byte) error) error {
	return stream(ctx, c, "/v1/watch", opts.query(), func(line json.RawMessage) error { return each(line) })
}

func (opts WatchOptions) query() url.Values {
	q := url.Values{}
	if opts.From > 0 {
		q.Set("from", strconv.FormatUint(opts.From, 10))
	}
	if opts.Position != "" {
		q.Set("from", opts.Position)
	}
	if opts.Prefix != "" {
		q.Set("prefix", opts.Prefix)
	}
	if opts.Current {
		q.Set("current", "true")
	}
	if opts.Cluster != "" {
		q.Set("cluster", opts.Cluster)
	}
	if opts.Stale {
		q.Set("consistency", "stale")
	}
	if opts.Progress {
		q.Set("progress", "true")
	}
	if opts.Commands {
		q.Set("commands", "true")
	}
	return q
}

// Events calls each for the present state (api.EventState), and then for every change of role,
// leader and membership. It ends when the context ends, each returns an error, or the agent ends
// the stream. It always returns an error. The caller can then call Events again: the new stream
// begins with the present state.
func (c *Client) Events(ctx context.Context, each func(api.ClusterEvent) error) error {
	return stream(ctx, c, "/v1/events", nil, each)
}

// stream calls each for every line of a stream.
func stream[Event any](ctx context.Context, c *Client, path string, q url.Values, each func(Event) error) error {
	r := call{method: http.MethodGet, path: path, query: q}
	resp, err := c.WithTimeout(0).send(ctx, r) // the deadline is the end of the stream
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxLineBytes)
	lines.Split(wholeLines)
	for lines.Scan() {
		if err := endOf(lines.Bytes()); err != nil {
			return err
		}
		var event Event
		if err := json.Unmarshal(lines.Bytes(), &event); err != nil {
			return fmt.Errorf("watching: a line is not the expected JSON: %w", err)
		}
		if err := each(event); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err = lines.Err()
	if err == nil {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("watching: the agent ended the stream; resume after the last event seen: %w", ofConnection(err))
}

// wholeLines is bufio.ScanLines, except that an incomplete last line is an error. A broken
// connection leaves such a line.
func wholeLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	if i := bytes.IndexByte(data, '\n'); i >= 0 {
		return i + 1, data[:i], nil
	}
	if atEOF && len(data) > 0 {
		return 0, nil, io.ErrUnexpectedEOF
	}
	return 0, nil, nil
}

// endOf returns the error of a line that ends the stream, or nil.
func endOf(line []byte) error {
	if !bytes.Contains(line, []byte(`"error"`)) {
		return nil // avoids decoding every line twice
	}
	var event api.Event
	if err := json.Unmarshal(line, &event); err != nil || event.Error == nil {
		return nil // an event with that text in its value, or a malformed line, which each checks
	}
	status := http.StatusServiceUnavailable
	switch event.Error.Code {
	case api.CodeCompacted:
		status = http.StatusGone
	case api.CodeUnknownPosition:
		status = http.StatusConflict
	}
	return &Error{Status: status, ErrorDetail: *event.Error}
}
