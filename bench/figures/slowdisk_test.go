package figures

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

var slowFor = flag.Duration("slow-for", 58*time.Second, "how long disks are slow, for each row of the table of slow disks")

// slowRow is one kind of slow disk.
type slowRow struct {
	who   string // "leader", "follower", "all"
	delay time.Duration
	once  bool
}

func (r slowRow) String() string {
	if r.once {
		return fmt.Sprintf("%s once %v", r.who, r.delay)
	}
	return fmt.Sprintf("%s %v", r.who, r.delay)
}

// slowFigures has the results of one row.
type slowFigures struct {
	leaders  uint64 // the number of leader changes
	failed   float64
	gap, p50 time.Duration
}

func (f slowFigures) String() string {
	return fmt.Sprintf("%d leader changes, %.1f %% failed, longest gap %.2f s, p50 %.3f s", f.leaders, f.failed, f.gap.Seconds(), f.p50.Seconds())
}

// TestSlowDisk checks a cluster in which fsync takes seconds on a minority of the devices. The
// leader may hand over once. There is no other election, and no client waits long, not even on the
// slow device. With -figures it prints the whole table.
func TestSlowDisk(t *testing.T) {
	rows, long := []slowRow{{"leader", 2 * time.Second, false}, {"follower", 5 * time.Second, false}}, 5*time.Second
	if *figures {
		rows, long = nil, *slowFor
		for _, who := range []string{"leader", "follower"} {
			for _, s := range []time.Duration{1, 2, 5} {
				rows = append(rows, slowRow{who, s * time.Second, false})
			}
			rows = append(rows, slowRow{who, 10 * time.Second, true})
		}
		rows = append(rows, slowRow{"all", time.Second, false}, slowRow{"all", 2 * time.Second, false})
	}
	c := agents.New(t, nil, 3)
	disks := map[*agents.Agent]*powercut.Disk{}
	for _, a := range c.Agents {
		disks[a] = a.Disk()
	}
	c.Found()
	for _, r := range rows {
		f := r.measure(t, c, disks, long)
		fmt.Printf("%-20s %s\n", r, f)
		if r.who == "all" || *figures {
			continue
		}
		// The leader may hand over once. An election with a timeout would cause a gap.
		if f.failed > 0 || f.gap > 2*time.Second || f.p50 > time.Second || f.leaders > 1 || r.who == "follower" && f.leaders > 0 {
			t.Errorf("%s: %s", r, f)
		}
	}
}

// measure sends 5 writes per second to each device while disks are slow.
func (r slowRow) measure(t *testing.T, c *agents.Cluster, disks map[*agents.Agent]*powercut.Disk, long time.Duration) (f slowFigures) {
	t.Helper()
	leader := c.Leader()
	before := newestTerm(t, c)
	victims := []*agents.Agent{leader}
	switch r.who {
	case "follower":
		victims = []*agents.Agent{c.Agents[(slices.Index(c.Agents, leader)+1)%3]}
	case "all":
		victims = c.Agents
	}
	for _, a := range victims {
		var first atomic.Bool
		disks[a].Slow(func() time.Duration {
			if r.once && first.Swap(true) {
				return 0
			}
			return r.delay
		})
	}
	const perSecond = 15
	began := time.Now()
	calls := agents.Offer(t, perSecond, int(perSecond*long/time.Second), func(ctx context.Context, i int) error {
		_, err := c.Agents[i%3].Put(ctx, fmt.Sprint("slow/", i%100), []byte("x"), client.PutOptions{})
		return err
	})
	for _, a := range victims {
		disks[a].Slow(nil)
	}
	c.Leader()
	f.leaders = newestTerm(t, c) - before
	var failed int
	f.p50, failed = agents.Median(calls)
	f.failed = 100 * float64(failed) / float64(len(calls))
	slices.SortFunc(calls, func(a, b agents.Call) int { return a.End.Compare(b.End) })
	var last time.Duration // the time of the latest acknowledgement
	for _, call := range calls {
		if call.Err == nil {
			at := min(call.End.Sub(began), long)
			f.gap, last = max(f.gap, at-last), at
		}
	}
	f.gap = max(f.gap, long-last)
	return f
}
