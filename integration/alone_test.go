package integration

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// After a clean stop, the first answer of a device that starts alone has its last state.
func TestADeviceThatStartsAloneHasItsLastState(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := newCluster(t, net)
	c.form()
	leader := c.awaitLeader(c.agents)
	b := c.others(leader)[0]
	leader.must("put", "valve", "open")
	var writers sync.WaitGroup
	for w := range 30 {
		writers.Go(func() {
			for i := range 100 {
				if _, err := leader.propose(fmt.Sprint(w, i)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	leader.must("put", "valve", "shut")
	if got := b.must("get", "valve"); got != "shut" {
		t.Fatalf("the valve is %q", got)
	}
	b.proc.Terminate(time.Minute)
	for _, a := range c.others(b) {
		a.proc.Kill()
	}

	for start := range 4 {
		b.proc = net.Start(b.i, lab.Command{Name: "the agent of " + b.name(), Args: b.commandLine("run"), Env: b.env})
		got, err := b.client.Get(t.Context(), "valve", client.GetOptions{Stale: true})
		for errors.Is(err, client.ErrUnreachable) && b.proc.Running() { // a pause would miss the replay
			got, err = b.client.Get(t.Context(), "valve", client.GetOptions{Stale: true})
		}
		if err != nil || string(got.Value) != "shut" {
			t.Errorf("start %d: the valve is %q: %v", start+1, got.Value, err)
		}
		if st, err := b.status(); err != nil || st.Cluster.ID == "" {
			t.Errorf("start %d: the cluster is %q: %v", start+1, st.Cluster.ID, err)
		}
		b.proc.Terminate(time.Minute)
	}
}
