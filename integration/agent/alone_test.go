package agent

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// After a clean stop, the first answer of a device that starts alone has its last state.
func TestADeviceThatStartsAloneHasItsLastState(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	b := c.Others(leader)[0]
	leader.Must("put", "valve", "open")
	var writers sync.WaitGroup
	for w := range 30 {
		writers.Go(func() {
			for i := range 100 {
				if _, err := leader.Propose(fmt.Sprint(w, i)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	leader.Must("put", "valve", "shut")
	if got := b.Must("get", "valve"); got != "shut" {
		t.Fatalf("the valve is %q", got)
	}
	b.Proc.Terminate(time.Minute)
	for _, a := range c.Others(b) {
		a.Proc.Kill()
	}

	for start := range 4 {
		b.Proc = net.Start(b.Number, lab.Command{Name: "the agent of " + b.Name(), Args: b.CommandLine("run"), Env: b.Env})
		got, err := b.Client.Get(t.Context(), "valve", client.GetOptions{Stale: true})
		for errors.Is(err, client.ErrUnreachable) && b.Proc.Running() { // a pause would miss the replay
			got, err = b.Client.Get(t.Context(), "valve", client.GetOptions{Stale: true})
		}
		if err != nil || string(got.Value) != "shut" {
			t.Errorf("start %d: the valve is %q: %v", start+1, got.Value, err)
		}
		if st, err := b.Status(); err != nil || st.Cluster.ID == "" {
			t.Errorf("start %d: the cluster is %q: %v", start+1, st.Cluster.ID, err)
		}
		b.Proc.Terminate(time.Minute)
	}
}
