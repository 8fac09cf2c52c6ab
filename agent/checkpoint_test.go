package agent_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// TestCheckpointLargerThanTheLog: the pieces fill the log faster than snapshots empty it.
func TestCheckpointLargerThanTheLog(t *testing.T) {
	testenv.Slow(t)
	s := newHeavySite(t, 1, 1)
	s.configs[0].Settings["limits.log_bytes"] = "1MiB"
	p := s.foundPackaged(0)
	o, err := p.socket.OpenObject(s.ctx, "big", "", 1)
	s.check(err)
	state := make([]byte, 4<<20)
	for number := 1; number <= 2; number++ {
		state[0]++
		stored := p.send("PUT", fmt.Sprintf("/v1/objects/big/checkpoint?timeout=60s&lineage=%s&number=%d", o.Lineage, number), state)
		appended := p.send("POST", "/v1/objects/big/append?timeout=60s", []byte("x"))
		if !strings.Contains(stored, fmt.Sprintf(`"checkpoint":%d,`, number)) || !strings.Contains(appended, `"number"`) {
			t.Fatalf("checkpoint %d: %s, and then: %s", number, stored, appended)
		}
	}
}

// TestRefusedCheckpointIsRepeated: without room a program still starts, and stores its checkpoint later.
func TestRefusedCheckpointIsRepeated(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	var room atomic.Bool
	c := p.through(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/checkpoint") || room.Load() {
			return false
		}
		w.WriteHeader(http.StatusInsufficientStorage)
		io.WriteString(w, `{"error":{"code":"state_full","message":"no room"}}`)
		return true
	})
	var reported atomic.Value
	o, err := replicated.Open(s.ctx, c, "notes", &notes{}, replicated.Options{Report: func(err error) { reported.Store(client.Code(err)) }})
	s.check(err)
	defer o.Close()
	room.Store(true)
	p.until("a checkpoint", func(st api.Status) bool { return st.Objects[0].Checkpoint == 1 })
	if code := reported.Load(); code != api.CodeStateFull {
		t.Errorf("the report has the code %v", code)
	}
}

// through returns a client whose calls reach the agent unless intercept answers them.
func (p *process) through(intercept func(http.ResponseWriter, *http.Request) bool) *client.Client {
	toAgent := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "edgeraft" },
		Transport: p.transport(),
		// An agent that is away gives no answer. The usual 502 would be a refusal for good.
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	path := filepath.Join(testenv.ShortDir(p.t), "s")
	l, err := net.Listen("unix", path)
	p.check(err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			toAgent.ServeHTTP(w, r)
		}
	})}}
	server.Start()
	p.t.Cleanup(server.Close)
	return client.New(path)
}
