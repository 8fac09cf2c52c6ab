// Package figures measures clusters of edgeraft agents on a virtual network. The results are printed
// and not checked, except by TestSlowDisk. bench/figures.sh, bench/figures-mqtt.sh and
// bench/slow-disk.sh run the measurements.
package figures

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var (
	figures = flag.Bool("figures", false, "measure and print figures")
	kills   = flag.Int("kills", 20, "how often each kind of fail-over is measured")
	runs    = flag.Int("runs", 10, "how often renumbering and power-on are measured")
	idle    = flag.Duration("idle", time.Minute, "how long to watch idle agents")
	lasts   = flag.Duration("lasts", 5*time.Second, "how long each kind of load lasts")
)

func needFigures(t *testing.T) {
	t.Helper()
	if !*figures {
		t.Skip("a measurement, which needs -figures; bench/figures.sh and bench/figures-mqtt.sh run it")
	}
}

// found founds a cluster of three agents.
func found(t *testing.T, settings ...string) (*agents.Cluster, *lab.Network) {
	t.Helper()
	needFigures(t)
	net := lab.New(t, 3)
	c := agents.New(t, net, 3, settings...)
	c.Found()
	return c, net
}

// propose returns a call that commits 64 bytes.
func propose(t *testing.T, a *agents.Agent) func(int) error {
	return func(int) error {
		_, err := a.Propose(t.Context(), make([]byte, 64))
		return err
	}
}

func newestTerm(t *testing.T, c *agents.Cluster) (newest uint64) {
	t.Helper()
	for _, a := range c.Agents {
		st, err := a.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		newest = max(newest, st.Node.Term)
	}
	return newest
}

func pause(d time.Duration) { <-time.After(d) }

func spread(times []time.Duration) string {
	slices.Sort(times)
	return fmt.Sprintf("median %.2f s, best %.2f s, worst %.2f s of %d", times[len(times)/2].Seconds(),
		times[0].Seconds(), times[len(times)-1].Seconds(), len(times))
}
