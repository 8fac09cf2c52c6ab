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
	const transaction = `id: 2.1@\ndata: {.*"key":"b".*}\n\nid: 2@\ndata: {.*"delete".*}\n\n`
	for name, c := range map[string]struct{ path, lastID, want string }{
		"a new watch has an id at once":        {path: "/v1/watch", want: `id: 2@\n\n`},
		"each event has its position":          {path: "/v1/watch?from=1", want: `id: 1@\ndata: {.*"key":"a".*}\n\n` + transaction},
		"Last-Event-ID overrides from":         {path: "/v1/watch?from=1", lastID: "1", want: transaction},
		"a resumed watch gets no present keys": {path: "/v1/watch?current=true", lastID: "1", want: transaction},
		"an invalid Last-Event-ID":             {path: "/v1/watch", lastID: "x", want: `{"error":.*Last-Event-ID.*\n`},
		"cluster events from a number":         {path: "/v1/events?from=2", want: `id: 2\ndata: {.*"leader":"b".*}\n\n`},
		"an unknown id gets the present state": {path: "/v1/events", lastID: "19", want: `id: 2\ndata: {.*"kind":"state".*}\n\n`},
		"cluster events from zero":             {path: "/v1/events?from=0", want: `{"error":.*from=0.*\n`},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost"+c.path, nil)
		r.Header = http.Header{"Accept": {sseType}, "Last-Event-Id": {c.lastID}}
		w := flushRecorder{httptest.NewRecorder(), cancel}
		s.server.ServeHTTP(w, r)
		if !regexp.MustCompile("^" + c.want + "$").Match(w.Body.Bytes()) {
			t.Errorf("%s: the stream is\n%s\nwant %q", name, w.Body, c.want)
		}
		if got := w.Header().Get("Content-Type"); w.Code == http.StatusOK && got != sseType {
			t.Errorf("%s: the content type is %s", name, got)
		}
	}
}

// The log of a recovered cluster uses lost indexes again, so an id without a cluster proves nothing.
func TestEventIDsAcrossARecover(t *testing.T) {
	first := raft.ClusterIDFrom([16]byte{1})
	second := raft.SuccessorID(first, [16]byte{2})
	third := raft.SuccessorID(second, [16]byte{3})
	const refused = `"code":"unknown_position"`
	for name, c := range map[string]struct {
		cluster             raft.ClusterID
		query, lastID, want string
	}{
		"a bare id before any recovery":            {cluster: first, lastID: "1", want: "id: 2@" + first.String() + "\n"},
		"an id of a later cluster":                 {cluster: first, lastID: "1@" + second.String(), want: refused},
		"a bare id after a recovery":               {cluster: second, lastID: "1", want: refused},
		"a bare id after a recovery, with current": {cluster: second, query: "current=true", lastID: "1", want: refused},
		"a bare id with the cluster in the query":  {cluster: second, query: "cluster=" + second.String(), lastID: "1", want: "id: 2@" + second.String() + "\n"},
		"a new watch after a recovery":             {cluster: second, query: "from=1", want: "id: 1@" + second.String() + "\n"},
		"an id of the recovered cluster":           {cluster: second, lastID: "1@" + second.String(), want: "id: 2@" + second.String() + "\n"},
		"an id from before the second recovery":    {cluster: third, lastID: "1@" + second.String(), want: refused},
		"an id with an empty cluster":              {cluster: third, lastID: "1@", want: refused},
	} {
		s := serve(t, limits{}, historyBytes)
		s.node.status.Cluster.ID = c.cluster.String()
		s.call("PUT", "/v1/kv/a", "1")
		s.call("PUT", "/v1/kv/a", "2")
		ctx, cancel := context.WithCancel(t.Context())
		r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost/v1/watch?"+c.query, nil)
		r.Header = http.Header{"Accept": {sseType}, "Last-Event-Id": {c.lastID}}
		w := flushRecorder{httptest.NewRecorder(), cancel}
		s.server.ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: the stream is\n%s\nwant %q", name, w.Body, c.want)
		}
	}
}
