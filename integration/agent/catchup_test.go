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

// A device catches up over a slow link with a short queue. It gets each entry once, is a finding on all
// devices meanwhile, and is ready only at the end.
func TestCatchUpOverASlowLink(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "tc", "iproute2")
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	late := c.Others(leader)[0]
	late.Proc.Kill()
	const values, size = 40, 60_000
	for i := range values {
		if _, err := leader.Client.Put(t.Context(), fmt.Sprint("key/", i), make([]byte, size), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	shape := func(how string) {
		words := strings.Fields(fmt.Sprintf("tc qdisc replace dev p%d root tbf burst 32kb latency 200ms %s", late.Number, how))
		if tc := net.StartOnSwitch(lab.Command{Name: "tc", Args: words}); tc.Wait(time.Minute) != nil {
			t.Fatalf("%s: %s", words, tc.Log())
		}
	}
	sent := func() uint64 {
		st, err := leader.Status()
		if err != nil {
			t.Fatal(err)
		}
		return st.Traffic.SentBytes
	}
	shape("rate 400kbit") // the entries would take 50 s
	before := sent()
	late.Start()
	leader.AwaitFinding("catching_up", late.Name())
	if err := late.Client.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "behind") {
		t.Errorf("its readiness while it is behind: %v", err)
	}

	shape("rate 8mbit")
	lab.Eventually(t, "it is ready", time.Minute*harness.Slowness, func() error { return late.Client.Ready(t.Context()) })
	if _, err := late.Client.Get(t.Context(), fmt.Sprint("key/", values-1), client.GetOptions{}); err != nil {
		t.Errorf("a read when it is ready: %v", err)
	}
	if got := sent() - before; got > values*size*12/10 {
		t.Errorf("the leader sent %d bytes for %d", got, values*size)
	}
}
