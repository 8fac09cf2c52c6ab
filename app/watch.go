package app

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// watcher streams changes to one caller.
type watcher struct {
	req     *request
	next    uint64 // the index to read next
	applied uint64 // the applied index of this device at the start
	sse     bool   // the caller wants server-sent events
}

// serve runs a stream until the caller disconnects or is too slow, the server stops, or run fails. An
// error is the status of the answer, or its last line once the header is sent.
func (w *watcher) serve(run func(context.Context) error) error {
	free, err := w.req.takeSlot(streamLane)
	if err != nil {
		return err
	}
	defer free()
	ctx, cancel := context.WithCancel(w.req.r.Context())
	defer cancel()
	defer context.AfterFunc(w.req.stopping, cancel)()
	w.sse = w.req.wantsSSE()
	err = run(ctx)
	if w.req.sending == broken || w.req.r.Context().Err() != nil {
		return nil
	}
	if w.req.stopping.Err() != nil {
		f := fail(http.StatusServiceUnavailable, api.CodeStopping, "%v; watch again when it runs, or on another device", raft.ErrStopped)
		f.ResumeFrom = w.next
		err = f.retryAfter(retryNoLeaderMS)
	}
	if w.req.sending == unsent {
		return err
	}
	w.end(failureOf(err))
	return nil
}

// Streams returns the number of open streams, and their limit.
func (s *Server) Streams() (open, limit int) {
	streams := s.main.slots[streamLane]
	return streams.inUse(), streams.limit
}

// awaitSlowReader waits until a narrow buffer has room, without a timeout: it holds too few events to tell a slow
// reader from a stuck one. A stream calls it before it looks for news, so it holds nothing meanwhile.
func (w *watcher) awaitSlowReader(ctx context.Context) error {
	if w.req.pieceBytes() != narrowPiece {
		return nil
	}
	for ctx.Err() == nil {
		if err := w.req.awaitWritable(stallTimeout); !errors.Is(err, os.ErrDeadlineExceeded) {
			return w.req.breakOn(err)
		}
	}
	return ctx.Err()
}

// awaitLeader waits until the state of this device is as new as a linearizable read. It gives up only if
// the caller has set a timeout.
func (w *watcher) awaitLeader(ctx context.Context, news <-chan leaderNews, tellLost func() error) error {
	if _, given := w.req.query["timeout"]; given {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.req.timeout)
		defer cancel()
	}
	for {
		select {
		case <-ctx.Done():
			return readFailure(ctx.Err())
		case n := <-news:
			if n.confirmed || n.err != nil {
				return n.err
			}
			if err := tellLost(); err != nil {
				return err
			}
		}
	}
}

// appendLine appends v as one line of JSON, or as a server-sent event.
func (w *watcher) appendLine(out *output, v any) error {
	if w.sse {
		return appendSSE(out, v)
	}
	return out.line(v)
}

// end sends the last line of a stream that ends with an error.
func (w *watcher) end(f *failure) { _ = w.sendLine(api.Error{Error: f.ErrorDetail}) }

// sendLine sends one short line.
func (w *watcher) sendLine(v any) error {
	return w.send(0, func(out *output) error { return w.appendLine(out, v) })
}

// sendHeader lets the caller know at once that the connection works.
func (w *watcher) sendHeader() error {
	if w.req.sending != unsent {
		return nil
	}
	return w.send(0, func(*output) error { return nil })
}

// send is request.sendSized for a stream, which waits for room without a timeout.
func (w *watcher) send(size int, encode encoding) error {
	if w.req.sending == unsent {
		w.setHeader()
	}
	if err := w.req.sendSized(w.req.r.Context(), size, encode); err != nil {
		return err
	}
	return w.req.breakOn(w.req.control.Flush())
}

func (w *watcher) setHeader() {
	header := w.req.w.Header()
	header.Set("Content-Type", "application/x-ndjson")
	if w.sse {
		header.Set("Content-Type", sseType)
	}
	header.Set("Cache-Control", "no-store")
	header.Set(api.HeaderApplied, strconv.FormatUint(w.applied, 10))
}
