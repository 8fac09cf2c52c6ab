package held

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// TestLock uses an agent that answers three renewals and then hangs.
func TestLock(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	var renewals, released atomic.Int32
	listener, err := net.Listen("unix", filepath.Join(testenv.ShortDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/renew") && renewals.Add(1) > 3:
			<-r.Context().Done()
		case strings.HasSuffix(r.URL.Path, "/release"):
			released.Add(1)
		}
		fmt.Fprint(w, `{"name":"boiler","token":7,"ttl_ms":2000}`)
	})}
	go func() { _ = server.Serve(listener) }() // returns ErrServerClosed
	defer server.Close()
	agent := client.New(listener.Addr().String())
	defer agent.Close()
	err = Lock(t.Context(), agent, "boiler", client.AcquireOptions{}, func(ctx context.Context, token uint64) error {
		if token != 7 || renewals.Load() == 0 {
			t.Errorf("it began with token %d after %d renewals", token, renewals.Load())
		}
		<-ctx.Done()
		return context.Cause(ctx)
	})
	if !errors.Is(err, ErrLost) || released.Load() != 1 {
		t.Errorf("%v after %d releases", err, released.Load())
	}
}

// TestFirstRenewalFails uses an agent that refuses the first renewal. The lock then belongs to this
// device, and the agent refuses another call for it.
func TestFirstRenewalFails(t *testing.T) {
	t.Parallel()
	var held atomic.Bool
	var renewals atomic.Int32
	listener, err := net.Listen("unix", filepath.Join(testenv.ShortDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/renew") && renewals.Add(1) == 1:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case strings.HasSuffix(r.URL.Path, "/release"):
			held.Store(false)
		case strings.HasSuffix(r.URL.Path, "/acquire") && held.Swap(true):
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"error":{"code":%q}}`, api.CodeLockHeld)
			return
		}
		fmt.Fprint(w, `{"name":"boiler","token":7,"ttl_ms":60000}`)
	})}
	go func() { _ = server.Serve(listener) }() // returns ErrServerClosed
	defer server.Close()
	agent := client.New(listener.Addr().String())
	defer agent.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := Lock(ctx, agent, "boiler", client.AcquireOptions{}, func(context.Context, uint64) error { return nil }); err != nil {
		t.Error(err)
	}
}
