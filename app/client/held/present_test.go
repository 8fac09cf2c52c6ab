package held

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// TestPresentLeavesAtALaggingAgent uses an agent whose own state lacks the plain put at index 9.
func TestPresentLeavesAtALaggingAgent(t *testing.T) {
	t.Parallel()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var deleted atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"name":"~s","token":7,"ttl_ms":500}`) })
	mux.HandleFunc("GET /v1/kv/here", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderApplied, "9")
		w.Header().Set(api.HeaderIndex, "9")
		if r.FormValue("consistency") == "stale" {
			w.Header().Set(api.HeaderIndex, "8")
			w.Header().Set(api.HeaderEphemeral, "true")
			leave()
		}
	})
	mux.HandleFunc("DELETE /v1/kv/here", func(_ http.ResponseWriter, r *http.Request) { deleted.Store(r.FormValue("if_index") == "9") })
	mux.HandleFunc("GET /v1/kv", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"applied":%d}`, map[string]int{"stale": 3, "": 5}[r.FormValue("consistency")])
	})
	mux.HandleFunc("PUT /v1/kv/here", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("began") != "3" || r.FormValue("as_of") != "5" {
			t.Errorf("the put has %s", r.URL.RawQuery)
		}
		fmt.Fprint(w, `{"index":8}`)
	})
	listener, err := net.Listen("unix", filepath.Join(testenv.ShortDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }() // returns ErrServerClosed
	defer server.Close()
	agent := client.New(listener.Addr().String())
	defer agent.Close()

	if err := Present(ctx, agent, "here", []byte("yes"), Options{}); err != nil {
		t.Fatal(err)
	}
	if !deleted.Load() {
		t.Error("the key has stayed")
	}
}
