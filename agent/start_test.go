package agent_test

import (
	"context"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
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

// TestWriteWaitsForTheFounders: devices that found their cluster by themselves do not ask for `edgeraft init`.
func TestWriteWaitsForTheFounders(t *testing.T) {
	s := newSite(t, 2, 2)
	a := s.run(0, bank(0))
	a.until("the search for b", func(st api.Status) bool { return st.Founding != nil })
	written := make(chan error, 1)
	go func() {
		_, err := a.socket.Put(s.ctx, "door", []byte("open"), client.PutOptions{})
		written <- err
	}()
	s.run(1, bank(0))
	s.check(<-written)
}
