package programs

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A key with a TTL expires on all devices at the same index and never too early: on an idle
// cluster, after the death of the leader, and after a restart of all devices.
func TestTTLs(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	c.Others(leader)[0].Must("put", "stays", "yes")

	expires(c, "an idle cluster", c.Agents, 4000*time.Millisecond, func() {
		list := c.Agents[0].Must("list")
		if !strings.Contains(list, "\texpires in ") || !strings.Contains(list, "stays\tyes\n") && !strings.HasSuffix(list, "stays\tyes") {
			t.Errorf("list printed %q", list)
		}
	})
	expires(c, "over kill -9 of the leader", c.Others(leader), 4*time.Second*harness.Slowness, func() { leader.Proc.Kill() })
	leader.Start()
	c.AwaitLeader(c.Agents)
	expires(c, "over kill -9 of all", c.Agents, 3*time.Second*harness.Slowness, func() {
		for _, a := range c.Agents {
			a.Proc.Kill()
		}
		for _, a := range c.Agents {
			a.Start()
		}
	})
	a := c.Agents[0]
	a.Must("put", "--ttl", "4s", "kept", "by a put without a TTL")
	a.Must("put", "kept", "by a put without a TTL")
	expires(c, "beside one that lost its TTL", c.Agents, 4500*time.Millisecond, func() {})
	for _, a := range c.Agents {
		if got := a.Must("list"); got != "kept\tby a put without a TTL\nstays\tyes" {
			t.Errorf("%s lists %q", a.Name(), got)
		}
	}
	end, err := a.Propose("end")
	if err != nil {
		t.Fatal(err)
	}
	first := a.History(end.Index)
	for _, b := range c.Agents[1:] {
		if got := b.History(end.Index); strings.Join(got, "") != strings.Join(first, "") {
			t.Errorf("the histories of %s and %s differ:\n%s\n%s", a.Name(), b.Name(), first, got)
		}
	}
	if n := strings.Count(strings.Join(first, ""), `"kind":"expire"`); n != c.Checks {
		t.Errorf("%d events of kind expire, want %d", n, c.Checks)
	}
}

// expires puts a key with a TTL, calls do, and waits until the key has expired on the given
// devices.
func expires(c *harness.Cluster, when string, on []*harness.Agent, ttl time.Duration, do func()) {
	c.T.Helper()
	c.Checks++
	key := fmt.Sprint("fleeting/", c.Checks)
	asked := time.Now()
	index, err := on[0].Client.Put(c.T.Context(), key, []byte("v"), client.PutOptions{TTL: ttl.String()})
	if err != nil {
		c.T.Fatal(err)
	}
	do()
	var mu sync.Mutex
	at := make(map[uint64][]string) // the devices by the index of the expiry
	var done sync.WaitGroup
	for _, a := range on {
		done.Go(func() {
			expired, err := awaitExpiry(a, key, index)
			took := time.Since(asked)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				c.T.Errorf("%s: %s: %v", when, a.Name(), err)
			} else if took <= ttl {
				c.T.Errorf("%s: on %s it expired after %v, its TTL is %v", when, a.Name(), took, ttl)
			}
			at[expired] = append(at[expired], a.Name())
		})
	}
	done.Wait()
	if len(at) != 1 {
		c.T.Errorf("%s: it expired at %v", when, at)
	}
	for _, a := range on {
		got, err := a.Client.Get(c.T.Context(), key, client.GetOptions{})
		var answer *client.Error
		if !errors.As(err, &answer) || answer.Code != api.CodeNotFound {
			c.T.Errorf("%s: %s still has it: %+v, %v", when, a.Name(), got, err)
		}
	}
	c.T.Logf("%s: a TTL of %v took %v", when, ttl, time.Since(asked).Round(10*time.Millisecond))
}

// A key outlives an outage that is longer than its TTL, and expires when the cluster works again.
func TestKeysOutliveAnOutage(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	c.Form()
	a := c.AwaitLeader(c.Agents)
	const ttl = 10 * time.Second
	index, err := a.Client.Put(t.Context(), "alive", []byte("1"), client.PutOptions{TTL: ttl.String()})
	if err != nil {
		t.Fatal(err)
	}
	net.Partition([]int{1}, []int{2}, []int{3})
	<-time.After(ttl + 2*time.Second) // the fault itself
	net.Heal()
	c.AwaitLeader(c.Agents)
	if _, err := a.Client.Get(t.Context(), "alive", client.GetOptions{}); err != nil {
		t.Fatalf("after the outage: %v", err)
	}
	if _, err := awaitExpiry(a, "alive", index); err != nil {
		t.Fatal(err)
	}
}
