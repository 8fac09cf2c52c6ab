package client

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// timeoutRecorder is an agent that notes the timeout of the last call.
type timeoutRecorder struct{ timeout string }

func (a *timeoutRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	a.timeout = r.URL.Query().Get("timeout")
	w := httptest.NewRecorder()
	_, err := w.WriteString(`{"outbox":true}`)
	return w.Result(), err
}

func TestOutboxPutTellsItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var agent timeoutRecorder
		c := &Client{http: &http.Client{Transport: &agent}}
		for limit, want := range map[time.Duration]string{time.Second: "1s", time.Hour: "10s"} {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			_, err := c.PutJobViaOutbox(ctx, "q", nil, JobOptions{})
			cancel()
			if err != nil || agent.timeout != want {
				t.Errorf("with %v left, the agent got %q: %v", limit, agent.timeout, err)
			}
		}
	})
}
