package app

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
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
}

// watch streams the changes of the keys, from ?from= or from the next new index on. With
// ?current=true, the present keys come first.
func (s *Server) watch(_ context.Context, req *request) (any, error) {
	w, prefix := &watcher{server: s, req: req, applied: s.History.newest()}, req.text("prefix")
	from, given := req.streamStart()
	current := req.query["current"]
	if req.resumesSSE() {
		current = "" // the caller already has the present keys
	}
	switch {
	case req.invalid != nil:
		return nil, req.invalid
	case given && from == 0:
		return nil, badRequest("from=0: the first index is 1; leave from out for only what is new")
	case current != "" && current != "true" && current != "false":
		return nil, badRequest("current=%s: give true or false", current)
	case current == "true" && given:
		return nil, badRequest("current=true begins with the present state; leave from out")
	case given:
		w.next = from
	default:
		w.next = w.applied + 1
	}
	var first func() error
	if current == "true" {
		first = func() error { return w.sendPresent(prefix) }
	}
	encode := func(out *bytes.Buffer, c kv.Change) { encodeChange(out, prefix, c) }
	return nil, stream(w, &s.History.backlog, encode, first)
}

// stream sends the changes in from, until the caller disconnects or is too slow, or the server
// stops. It holds one batch at a time. The caller can resume after the last index that it received.
// If first is not nil, it sends the beginning of the stream, and sets the index of the first change.
func stream[T any](w *watcher, from *backlog[T], encode func(*bytes.Buffer, T), first func() error) error {
	s := w.server
	if !acquire(s.watchers) {
		return tooMany("%d watchers are connected, which is the limit; end one first", cap(s.watchers))
	}
	defer release(s.watchers)
	if first != nil && first() != nil {
		return nil
	}
	for {
		b, err := from.read(w.next)
		if err != nil && !w.begun {
			return err // the status can still report the error
		}
		if err != nil {
			w.end(failureOf(err))
			return nil
		}
		w.next = b.next
		if w.send(b.size, func(out *bytes.Buffer) {
			for _, c := range b.changes {
				encode(out, c)
			}
		}) != nil {
			return nil
		}
		select {
		case <-s.stopping.Done():
			f := fail(http.StatusServiceUnavailable, api.CodeStopping, "%v; watch again when it runs, or on another device", raft.ErrStopped)
			f.ResumeFrom = w.next
			w.end(f.retryAfter(retryNoLeaderMS))
			return nil
		case <-w.req.r.Context().Done():
			return nil
		case <-b.changed:
		}
	}
}

// sendPresent sends the present keys, and then an event with their index. The stream continues with
// the next index.
func (w *watcher) sendPresent(prefix string) error {
	present := w.server.Store.Present(prefix)
	w.applied, w.next = uint64(present.Applied), uint64(present.Applied)+1
	for items := present.Items; len(items) > 0; {
		n, size := 0, 0
		for ; n < len(items) && size < batchBytes; n++ {
			size += eventOverhead + len(items[n].Key) + len(items[n].Value)
		}
		if err := w.send(size, func(out *bytes.Buffer) {
			for _, it := range items[:n] {
				appendLine(out, &api.Event{Index: uint64(it.Index), Kind: api.KindPresent, Key: it.Key, Bytes: api.BytesOf(it.Value)})
			}
		}); err != nil {
			return err
		}
		items = items[n:]
	}
	return w.send(0, func(out *bytes.Buffer) { appendLine(out, &api.Event{Index: w.applied, Kind: api.KindCurrent}) })
}

// encodeChange appends the lines for the events of a change that match the prefix.
func encodeChange(out *bytes.Buffer, prefix string, c kv.Change) {
	var last *api.Event
	for i := range c.Events {
		e := &c.Events[i]
		if prefix != "" && e.Kind == kv.EventCommand || !kv.Matches(e.Key, prefix) {
			continue
		}
		if last != nil {
			last.More = true
			appendLine(out, last)
		}
		last = &api.Event{Index: uint64(c.Index), Term: uint64(c.Term), Kind: string(e.Kind), Key: e.Key}
		if e.Kind == kv.EventCommand || e.Kind == kv.EventPut {
			last.Bytes = api.BytesOf(e.Value)
		}
	}
	if last != nil {
		appendLine(out, last)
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
func (w *watcher) end(f *failure) {
	_ = w.send(0, func(out *bytes.Buffer) { appendLine(out, api.Error{Error: f.ErrorDetail}) })
}

// send writes and flushes what encode appends, before the caller's time to read it ends. It first
// waits until the memory for size bytes is free. The first call also sends the header, so that the
// caller knows at once that the connection works.
func (w *watcher) send(size int, encode func(*bytes.Buffer)) error {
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
	release, err := w.server.answers.take(w.req.r.Context(), sentFactor*size)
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
		if body, err = asSSE(body); err != nil {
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
