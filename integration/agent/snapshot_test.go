package agent

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// With a small log, snapshots replace old entries, so the log never fills up. A device that was off
// receives a snapshot, and so does a new device. All devices have the state after a restart.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 4 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_LIMITS_LOG_BYTES=1048576"))
	}
	newcomer := c.Agents[3]
	c.Agents = c.Agents[:3]
	c.Form()
	off := c.Others(c.AwaitLeader(c.Agents))[0]
	off.Proc.Kill()
	rest := c.Others(off)

	// About four times the limit of the log.
	const rounds, keys = 200, 50
	value := []byte(strings.Repeat("v", 16<<10))
	ctx := t.Context()
	for i := range rounds {
		key := fmt.Sprintf("key/%d", i%keys)
		if _, err := rest[i%2].Client.Put(ctx, key, append(fmt.Appendf(nil, "%d ", i), value...), client.PutOptions{}); err != nil {
			t.Fatalf("put %d: %v", i, err)
		}
	}
	off.Start()
	key, err := rest[0].CLI("", "init") // the cluster exists, so init must fail
	if err == nil {
		t.Errorf("a second init printed %q", key)
	}
	joinAs(t, rest[0], newcomer)
	newcomer.Start()
	c.Agents = append(c.Agents, newcomer)
	expectKeys(c, rounds, keys)

	for _, a := range c.Agents {
		a.Proc.Kill()
	}
	for _, a := range c.Agents {
		a.Start()
	}
	expectKeys(c, rounds, keys)
	for _, a := range c.Agents {
		st, err := a.Status()
		if err != nil {
			t.Fatal(err)
		}
		if st.Storage.LogBytes > 1<<20 || st.Storage.Snapshot == 0 {
			t.Errorf("%s has a log of %d bytes and its snapshot at %d", a.Name(), st.Storage.LogBytes, st.Storage.Snapshot)
		}
	}
}

// joinAs gives a device the key of another device.
func joinAs(t *testing.T, from, to *harness.Agent) {
	t.Helper()
	if _, err := to.CLI("", "join", "--file", from.Dir+"/cluster.key"); err != nil {
		t.Fatal(err)
	}
}

// expectKeys waits until the local state of every device has the last value of each key.
func expectKeys(c *harness.Cluster, rounds, keys int) {
	c.T.Helper()
	for _, a := range c.Agents {
		lab.Eventually(c.T, a.Name()+" holds all keys", 60*time.Second*harness.Slowness, func() error {
			for i := rounds - keys; i < rounds; i++ {
				got, err := a.Client.Get(c.T.Context(), fmt.Sprintf("key/%d", i%keys), client.GetOptions{Stale: true})
				if err != nil {
					return err
				}
				if want := fmt.Sprintf("%d v", i); !strings.HasPrefix(string(got.Value), want) {
					return fmt.Errorf("key/%d is %.10q, want %q and so on", i%keys, got.Value, want)
				}
			}
			return nil
		})
	}
}
