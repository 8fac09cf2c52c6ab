package locks

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/runs"
)

// The test binary is also the program under the lock. This variable selects its role.
const (
	envRole    = "EDGERAFT_TEST_ROLE"
	roleWorker = "worker"
)

var (
	faults   = flag.Int("faults", 0, "how many faults to cause, those of earlier runs included; 0: a short test of the harness")
	clusters = flag.Int("clusters", 4, "how many clusters run side by side")
	lockTTL  = flag.Duration("ttl", 5*time.Second, "the TTL of the lock: edgeraft allows no less with default settings")
	within   = flag.Duration("within", 24*time.Hour, "begin no fault after this time")
	output   = flag.String("results", "", "a file to which results are added, and with which a later run goes on")
)

func TestMain(m *testing.M) {
	role := map[string]func([]string) error{
		roleWorker: runs.Work, roleClocked: becomeClocked, roleClockKeeper: keepClock, roleYear: printYears,
	}[os.Getenv(envRole)]
	if role == nil {
		os.Exit(m.Run())
	}
	if err := role(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// TestLocks causes the faults. Without -faults, it makes one power cut.
func TestLocks(t *testing.T) {
	dir := t.TempDir()
	name, perCluster := *output, (*faults+*clusters-1) / *clusters
	if name == "" {
		name = filepath.Join(dir, "results")
	}
	all, err := openResults(name)
	if err != nil {
		t.Fatal(err)
	}
	end := time.Now().Add(*within)
	s := buildEdgeraft(t, *lockTTL)
	if *faults == 0 {
		c := newCluster(t, s, false)
		c.settle(*lockTTL)
		c.befall(fault{kind: powerOff, holder: true, lasts: *lockTTL / 10}, result{}, all)
	}
	t.Run("side by side", func(t *testing.T) {
		for seed := range uint64(*clusters) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				from := all.done(*lockTTL, seed)
				if from >= perCluster {
					return
				}
				c := newCluster(t, s, seed == clocksOf)
				c.settle(*lockTTL)
				next := sequence(seed, from, *lockTTL)
				for n := from; n < perCluster && time.Now().Before(end); n++ {
					c.befall(next(), result{Seed: seed, Number: n}, all)
				}
			})
		}
	})
	fmt.Print(all.table(*lockTTL))
	for _, one := range all.all {
		if one.Overlaps > 0 {
			t.Errorf("two copies ran under edgeraft's lock: %+v", one)
		}
	}
}

// befall applies a fault to the cluster and adds the result.
func (c *cluster) befall(f fault, r result, to *results) {
	c.t.Helper()
	c.pass(f.pause)
	for _, d := range c.devices {
		for _, p := range d.processes {
			p.past = p.past[max(len(p.past)-1, 0):]
		}
	}
	before := c.newest()
	victim := before.Device - 1
	kind, from := kinds[f.kind], runs.Now()
	r.Holder = f.holder || kind.program
	if !r.Holder {
		victim = (victim + 1) % devices
	}
	d := c.devices[victim]
	d.fault = f
	kind.harm(d)
	c.pass(f.lasts)
	kind.mend(d)
	r.Endless = c.settle(*lockTTL)
	r.TTL, r.Fault, r.Lasted = *lockTTL, kind.name, f.lasts
	all := c.runs()
	r.Needless = f.harmless(*lockTTL) && c.newest().PID != before.PID
	r.Watched = runs.Now() - from
	r.Served = served(all, from, from+r.Watched)
	r.Gap = runs.LongestGap(all, from, runs.Now())
	for _, o := range runs.Overlaps(all) {
		if o.From >= from {
			r.Overlaps++
			r.Overlap = max(r.Overlap, o.Lasted)
		}
	}
	if err := to.add(r); err != nil {
		c.t.Fatal(err)
	}
	if r.Overlaps > 0 || r.Needless || r.Gap.Seconds() > longGap*lockTTL.Seconds() {
		c.keepLogs(r, all)
	}
}
