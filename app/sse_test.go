package app

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"
)

// flushRecorder ends its request after the first part of a stream.
type flushRecorder struct {
	*httptest.ResponseRecorder
	cancel func()
}

func (r flushRecorder) Flush()                         { r.cancel() }
func (flushRecorder) SetWriteDeadline(time.Time) error { return nil }

func TestServerSentEvents(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.call("PUT", "/v1/kv/a", "1")
	s.call("POST", "/v1/txn", `{"then":[{"op":"put","key":"b","value":"2"},{"op":"delete","key":"a"}]}`)
	s.server.Events.Publish(leaderEvent("b"), leaderEvent("a"), leaderEvent("b"))
	const transaction = `data: {.*"key":"b".*}\n\nid: 2\ndata: {.*"delete".*}\n\n`
	for _, c := range []struct{ path, lastID, want string }{
		{"/v1/watch?from=1", "", `id: 1\ndata: {.*"key":"a".*}\n\n` + transaction},
		{"/v1/watch?from=1", "1", transaction},
		{"/v1/watch?current=true", "1", transaction},
		{"/v1/watch", "x", `{"error":.*Last-Event-ID.*\n`},
		{"/v1/events?from=2", "", `id: 2\ndata: {.*"leader":"b".*}\n\n`},
		{"/v1/events?from=0", "", `{"error":.*from=0.*\n`},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost"+c.path, nil)
		r.Header = http.Header{"Accept": {sseType}, "Last-Event-Id": {c.lastID}}
		w := flushRecorder{httptest.NewRecorder(), cancel}
		s.server.ServeHTTP(w, r)
		if !regexp.MustCompile("^" + c.want + "$").Match(w.Body.Bytes()) {
			t.Errorf("%s after %q sends\n%s", c.path, c.lastID, w.Body)
		}
		if got := w.Header().Get("Content-Type"); w.Code == http.StatusOK && got != sseType {
			t.Errorf("%s has the type %s", c.path, got)
		}
	}
}
