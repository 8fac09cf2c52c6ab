package app

import (
	"fmt"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestACallWaitsAsLongAsItsHeaderSays(t *testing.T) {
	for _, c := range []struct {
		call, header string
		status       int
		after        time.Duration
	}{
		{"GET /v1/kv/a", "3m", http.StatusServiceUnavailable, 3 * time.Minute},
		{"PUT /v1/kv/a", "3m", http.StatusGatewayTimeout, 3 * time.Minute},
		{"GET /v1/backup", "3m", http.StatusServiceUnavailable, 3 * time.Minute},
		{"GET /v1/kv/a?timeout=5s", "3m", http.StatusServiceUnavailable, 5 * time.Second},
		{"GET /v1/status", "3m", http.StatusOK, 0},
		{"GET /v1/kv/a", "soon", http.StatusBadRequest, 0},
		{"GET /v1/kv/a", "0s", http.StatusBadRequest, 0},
	} {
		inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
			synctest.Wait() // for the tasks of the server, which read Node
			s.Node.(*instantNode).hold = make(chan struct{})
			began := time.Now()
			fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\nEdgeraft-Timeout: %s\r\n\r\n", c.call, c.header)
			expectAnswer(t, conn, c.call, c.status)
			if got := time.Since(began); got != c.after {
				t.Errorf("%s with %s: the answer came after %v, want %v", c.call, c.header, got, c.after)
			}
		})
	}
}
