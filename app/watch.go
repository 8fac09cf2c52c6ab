package app

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// watchPiece is the largest write to a watcher, in bytes.
	watchPiece = 128 << 10
	// smallBatch is the size up to which a write may block: all watchers together then hold half of
	// maxAnswerBytes.
	smallBatch = maxAnswerBytes / 2 / maxWatchers / sentFactor
)

// watcher streams changes to one caller.
type watcher struct {
	server  *Server
	req     *request
	next    uint64 // the index to read next
	applied uint64 // the applied index of this device at the start
	begun   bool   // the header is sent
	broken  bool   // a write has failed
	// idSuffix names the cluster in the ids of server-sent events; "" for bare indexes.
	idSuffix string
}

// serve runs a stream until the caller disconnects or is too slow, the server stops, or run fails. An
// error is the status of the answer, or its last line once the header is sent.
func (w *watcher) serve(run func(context.Context) error) error {
	s := w.server
	free, err := s.takeSlot(w.req, streamLane)
	if err != nil {
		return err
	}
	defer free()
	ctx, cancel := context.WithCancel(w.req.r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	err = run(ctx)
	if w.broken || w.req.r.Context().Err() != nil {
		return nil
	}
	if s.stopping.Err() != nil {
		f := fail(http.StatusServiceUnavailable, api.CodeStopping, "%v; watch again when it runs, or on another device", raft.ErrStopped)
		f.ResumeFrom = w.next
		err = f.retryAfter(retryNoLeaderMS)
	}
	if !w.begun {
		return err
	}
	w.end(failureOf(err))
	return nil
}

// Streams returns the number of open streams, and their limit.
func (s *Server) Streams() (open, limit int) { return len(s.watchers), cap(s.watchers) }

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

// appendLine appends v as one line of JSON.
func appendLine(out *bytes.Buffer, v any) {
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic("app: a struct of strings and numbers did not encode: " + err.Error())
	}
}

// end sends the last line of a stream that ends with an error.
func (w *watcher) end(f *failure) { _ = w.sendLine(api.Error{Error: f.ErrorDetail}) }

// sendLine sends one short line.
func (w *watcher) sendLine(v any) error {
	return w.send(0, func(out *bytes.Buffer) { appendLine(out, v) })
}

// send writes and flushes what encode appends, before the caller's time to read it ends. It first
// waits until the memory for size bytes is free. The first call also sends the header, so that the
// caller knows at once that the connection works.
func (w *watcher) send(size int, encode func(*bytes.Buffer)) (err error) {
	defer func() { w.broken = err != nil }()
	for offset := 0; ; offset += watchPiece {
		// A caller that does not read must hold none of the memory that all watchers share. So it
		// waits here, and a large batch is encoded again for each piece.
		if size > smallBatch {
			if err := w.req.awaitWritable(); err != nil {
				return err
			}
		}
		if last, err := w.sendPiece(size, offset, encode); last || err != nil {
			return err
		}
	}
}

func (w *watcher) sendPiece(size, offset int, encode func(*bytes.Buffer)) (last bool, err error) {
	release, err := w.server.capacityFor(w.req.r).answers.take(w.req.r.Context(), sentFactor*size)
	if err != nil {
		return false, err
	}
	defer release()
	var out bytes.Buffer
	encode(&out)
	if w.begun && out.Len() == 0 {
		return true, nil
	}
	body := out.Bytes()
	contentType := "application/x-ndjson"
	if w.req.wantsSSE() {
		contentType = sseType
		if body, err = asSSE(body, w.idSuffix); err != nil {
			return false, err
		}
	}
	if !w.begun {
		w.begun = true
		header := w.req.w.Header()
		header.Set("Content-Type", contentType)
		header.Set("Cache-Control", "no-store")
		header.Set(api.HeaderApplied, strconv.FormatUint(w.applied, 10))
		w.req.w.WriteHeader(http.StatusOK)
	}
	end := min(offset+watchPiece, len(body))
	if err := w.req.write(body[offset:end]); err != nil {
		return false, err
	}
	return end == len(body), w.req.control.Flush()
}
