package app

import (
	"context"
	"net"
	"net/http"
	"testing"
)

func TestServeScrapesHidesTheState(t *testing.T) {
	s := serve(t, limits{}, 1<<20)
	s.fill(1)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- s.server.ServeScrapes(ctx, listener) }()
	for path, want := range map[string]int{"/metrics": 200, "/v1/kv/key-000": 404, "/v1/status": 404} {
		answer, err := http.Get("http://" + listener.Addr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("%s: status %d, want %d", path, answer.StatusCode, want)
		}
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
