package harness

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// roleWorker runs the program under the lock (runs.Work).
const roleWorker = "worker"

// Locked is a cluster of three devices. Each device runs a worker under the same lock.
type Locked struct {
	*Cluster
	File     string
	Wrappers map[*Agent]*lab.Process
	started  int           // the number of started wrappers
	TTL      time.Duration // 0: LockTTL
}

// StartWrapper starts the wrapper of a device. Every second worker ignores SIGTERM.
func (c *Locked) StartWrapper(a *Agent) {
	c.started++
	mode := []string{"stubborn", "obedient"}[c.started%2]
	self, err := os.Executable()
	if err != nil {
		c.T.Fatal(err)
	}
	c.Wrappers[a] = c.Net.Start(a.Number, lab.Command{
		Name: "the wrapper of " + a.Name(), Env: append([]string{EnvRole + "=" + roleWorker}, a.Env...),
		Args: a.CommandLine("lock", "--restart", "--ttl", cmp.Or(c.TTL, LockTTL).String(), "boiler", "--", self, c.File, strconv.Itoa(a.Number), mode),
	})
}

// LockTTL is the TTL of the lock: four election timeouts.
const LockTTL = 4 * time.Second

// Workers returns all runs of the program so far.
func (c *Locked) Workers() []runs.Run {
	c.T.Helper()
	all, err := runs.Read(c.File)
	if err != nil {
		c.T.Fatal(err)
	}
	return all
}

// Owner waits until a worker runs that started after the given time, and returns its device.
func (c *Locked) Owner(after time.Duration) (*Agent, runs.Run) {
	c.T.Helper()
	lab.Eventually(c.T, "a worker runs", 6*LockTTL*Slowness, func() error {
		all := c.Workers()
		if len(all) == 0 || all[len(all)-1].First() <= after {
			return fmt.Errorf("%d workers so far", len(all))
		}
		return nil
	})
	newest := c.Newest()
	return c.Agents[newest.Device-1], newest
}

// Judge checks that no two workers ran at the same time, and that the tokens grew.
func (c *Locked) Judge() {
	all := c.Workers()
	overlaps := runs.Overlaps(all)
	for _, o := range overlaps {
		c.T.Errorf("%+v started while %+v ran", o.New, o.Old)
	}
	for i, r := range all[1:] {
		if r.Token < all[i].Token {
			c.T.Errorf("%+v has an older token than %+v before it", r, all[i])
		}
	}
	gap := runs.LongestGap(all, 0, runs.Now())
	c.T.Logf("%d workers, %d overlaps, longest gap %v with a TTL of %v", len(all), len(overlaps), gap.Round(time.Millisecond), cmp.Or(c.TTL, LockTTL))
}

func (c *Locked) Newest() runs.Run {
	all := c.Workers()
	return all[len(all)-1]
}
