package client

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// leaderless is an agent that refuses each call at once, and keeps the last one.
type leaderless struct{ last *http.Request }

func (a *leaderless) RoundTrip(r *http.Request) (*http.Response, error) {
	a.last = r
	w := httptest.NewRecorder()
	http.Error(w, `{"error":{"code":"no_leader"}}`, http.StatusServiceUnavailable)
	return w.Result(), nil
}

func TestCallsTellTheirDeadline(t *testing.T) {
	t.Parallel()
	testenv.Bubble(t, func(t *testing.T) {
		var agent leaderless
		c := &Client{http: &http.Client{Transport: &agent}}
		within := func(d time.Duration) context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			t.Cleanup(cancel)
			return ctx
		}
		told := func(name, want string) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				got := agent.last.Header.Get("Edgeraft-Timeout")
				if got != want || agent.last.URL.Query().Has("timeout") || Code(err) != api.CodeNoLeader {
					t.Errorf("%s told %q at %v, want %q: %v", name, got, agent.last.URL, want, err)
				}
			}
		}
		long := within(3 * time.Minute)
		told("a read", "179000ms")(c.Get(long, "a", GetOptions{}))
		told("a write", "179000ms")(c.Put(long, "a", nil, PutOptions{}))
		told("a short call", "")(c.Get(within(5*time.Second), "a", GetOptions{}))
		told("a call without a deadline", "")(c.Get(t.Context(), "a", GetOptions{}))
		told("a timeout alone", "60000ms")(c.WithTimeout(time.Minute).Get(t.Context(), "a", GetOptions{}))
		told("a timeout before the deadline", "60000ms")(c.WithTimeout(time.Minute).Get(long, "a", GetOptions{}))
		told("a timeout after the deadline", "179000ms")(c.WithTimeout(time.Hour).Get(long, "a", GetOptions{}))
		told("a short timeout", "3000ms")(c.WithTimeout(3*time.Second).Get(t.Context(), "a", GetOptions{}))
		told("a short timeout with its deadline", "2700ms")(c.WithTimeout(3*time.Second).Get(within(3*time.Second), "a", GetOptions{}))
		told("the agent's default", "")(c.WithTimeout(0).Get(long, "a", GetOptions{}))
		told("a renewal", "")(c.RenewLock(long, "a", 1))
		told("a late renewal", "")(c.RenewLockLate(long, "a", 1))
		told("a report", "")(c.ReportProgram(long, "a", 1, 1, api.ProgramReport{}))
		told("a take", "")(c.TakeJob(long, "q", "a", 1, time.Minute))
		told("the watch of a job", "")(nil, c.WatchJob(long, api.Job{}, time.Minute))
		told("a stream", "")(nil, c.Watch(long, WatchOptions{}, nil))
	})
}

func TestRetryLastsUntilItsDeadline(t *testing.T) {
	t.Parallel()
	testenv.Bubble(t, func(t *testing.T) {
		var agent leaderless
		c := &Client{http: &http.Client{Transport: &agent}}
		end := time.Now().Add(2 * time.Hour)
		ctx, cancel := context.WithDeadline(t.Context(), end)
		defer cancel()
		err := c.Retry(ctx, Key{Text: "k"}, func(ctx context.Context, keyed *Client) error {
			_, err := keyed.Propose(ctx, nil)
			if told := agent.last.Header.Get("Edgeraft-Timeout"); told != "" {
				t.Fatalf("one try takes %s", told)
			}
			return err
		})
		if left := time.Until(end); left > retryMost || Code(err) != api.CodeNoLeader {
			t.Errorf("it gave up %v early: %v", left, err)
		}
	})
}
