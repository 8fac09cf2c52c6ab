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
	for name, c := range map[string]struct {
		call, header string
		status       int
		after        time.Duration
	}{
		"a read":                             {call: "GET /v1/kv/a", header: "3m", status: http.StatusServiceUnavailable, after: 3 * time.Minute},
		"a write":                            {call: "PUT /v1/kv/a", header: "3m", status: http.StatusGatewayTimeout, after: 3 * time.Minute},
		"a backup":                           {call: "GET /v1/backup", header: "3m", status: http.StatusServiceUnavailable, after: 3 * time.Minute},
		"the parameter wins over the header": {call: "GET /v1/kv/a?timeout=5s", header: "3m", status: http.StatusServiceUnavailable, after: 5 * time.Second},
		"the status needs no cluster":        {call: "GET /v1/status", header: "3m", status: http.StatusOK},
		"an invalid duration":                {call: "GET /v1/kv/a", header: "soon", status: http.StatusBadRequest},
		"a duration of zero":                 {call: "GET /v1/kv/a", header: "0s", status: http.StatusBadRequest},
	} {
		inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
			synctest.Wait() // for the tasks of the server, which read Node
			s.Node.(*instantNode).hold = make(chan struct{})
			began := time.Now()
			fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\nEdgeraft-Timeout: %s\r\n\r\n", c.call, c.header)
			expectAnswer(t, conn, name, c.status)
			if got := time.Since(began); got != c.after {
				t.Errorf("%s: the answer came after %v, want %v", name, got, c.after)
			}
		})
	}
}
