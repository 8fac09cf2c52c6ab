package app

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/raft"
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
		{"/v1/events", "19", `id: 2\ndata: {.*"kind":"state".*}\n\n`},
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

// TestEventIDsAcrossARecover: the log of a recovered cluster uses lost indexes again, so a bare one proves nothing.
func TestEventIDsAcrossARecover(t *testing.T) {
	first := raft.ClusterIDFrom([16]byte{1})
	second := raft.SuccessorID(first, [16]byte{2})
	third := raft.SuccessorID(second, [16]byte{3})
	const refused = `"code":"unknown_position"`
	for _, c := range []struct {
		cluster             raft.ClusterID
		query, lastID, want string
	}{
		{first, "", "1", "id: 2\n"},
		{first, "progress=true", "1", "id: 2@" + first.String() + "\n"},
		{first, "", "1@" + second.String(), refused},
		{second, "", "1", refused},
		{second, "current=true", "1", refused},
		{second, "cluster=" + second.String(), "1", "id: 2@" + second.String() + "\n"},
		{second, "from=1", "", "id: 1@" + second.String() + "\n"},
		{second, "", "1@" + second.String(), "id: 2@" + second.String() + "\n"},
		{third, "", "1@" + second.String(), refused},
		{third, "", "1@", "bad_request"},
	} {
		s := serve(t, limits{}, historyBytes)
		s.node.status.Cluster.ID = c.cluster.String()
		s.call("PUT", "/v1/kv/a", "1")
		s.call("PUT", "/v1/kv/a", "2")
		ctx, cancel := context.WithCancel(t.Context())
		r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost/v1/watch?"+c.query, nil)
		r.Header = http.Header{"Accept": {sseType}, "Last-Event-Id": {c.lastID}, "User-Agent": {"browser"}}
		w := flushRecorder{httptest.NewRecorder(), cancel}
		s.server.ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%v, ?%s after %q sends\n%s\nwant %q", c.cluster, c.query, c.lastID, w.Body, c.want)
		}
	}
}
