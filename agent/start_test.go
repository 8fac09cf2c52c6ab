package agent_test

import (
	"context"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// TestFirstCallOfAProgram: a program may use its client at once, in a new cluster and after a restart.
func TestFirstCallOfAProgram(t *testing.T) {
	s := newSite(t, 1, 1)
	c := s.configs[0]
	for _, want := range []string{"1", "2", "3"} {
		c.App = bank(0)
		s.check(agent.Run(s.ctx, c, func(ctx context.Context, a *agent.Agent) error {
			defer a.Client().Close()
			got, err := a.Client().Propose(ctx, []byte("1"))
			if err == nil && string(got.Result) != want {
				t.Errorf("the result is %q, want %s", got.Result, want)
			}
			return err
		}))
	}
}

// TestWriteWaitsForTheFounders: a write at the socket waits for the other founders, like Agent.Propose.
func TestWriteWaitsForTheFounders(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 2, 2)
	a := s.run(0, bank(0))
	a.until("the search for b", func(st api.Status) bool { return st.Founding != nil })
	if got := a.send("PUT", "/v1/kv/door?timeout=1s", nil); !strings.Contains(got, "gave up waiting for the 2 devices") || !strings.Contains(got, api.CodeNotFounded) {
		t.Errorf("without b: %s", got)
	}
	written := make(chan string, 1)
	go func() { written <- a.send("PUT", "/v1/kv/door?timeout=60s", nil) }()
	s.run(1, bank(0))
	if got := <-written; !strings.HasPrefix(got, `{"index":`) {
		t.Errorf("with b: %s", got)
	}
}
