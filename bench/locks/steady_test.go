package locks

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

var (
	rounds  = flag.Int("rounds", 0, "how often TestSteady repeats each situation")
	lossFor = flag.Duration("loss-for", 30*time.Second, "how long one round of packet loss lasts")
)

// situations are everyday troubles of small devices. Their times suit a TTL of 10 s.
var situations = []struct {
	name  string
	cause func(c *cluster, owner *device)
}{
	{"cards stall for 15 s", func(c *cluster, owner *device) {
		for _, d := range c.devices {
			d.disk.stall(time.Now().Add(15 * time.Second))
		}
		_, _ = owner.agent().Put(c.t.Context(), "door", []byte("open"), client.PutOptions{}) // times out after 10 s
		c.pass(5 * time.Second)
	}},
	{"20 % loss", func(c *cluster, _ *device) {
		c.net.Loss(20)
		c.pass(*lossFor)
		c.net.Loss(0)
	}},
	{"switch away for 4 s", func(c *cluster, _ *device) { c.withoutSwitch(4 * time.Second) }},
	{"switch away for 20 s", func(c *cluster, _ *device) { c.withoutSwitch(20 * time.Second) }},
	{"all devices reboot", func(c *cluster, _ *device) {
		for _, d := range c.devices {
			d.killAll()
		}
		for _, d := range c.devices {
			d.powerOn()
		}
	}},
	{"leader dies, fsync 1 s", func(c *cluster, owner *device) {
		leader := c.devices[owner.i%devices]
		leader.lead()
		c.onSlowCards(func() {
			c.net.Isolate(leader.i)
			c.pass(8 * time.Second)
			c.net.Heal()
		})
	}},
	{"following agent restarts, fsync 1 s", func(c *cluster, owner *device) {
		c.devices[owner.i%devices].lead()
		c.onSlowCards(owner.restartServer)
	}},
	{"leading agent restarts, fsync 1 s", func(c *cluster, owner *device) {
		owner.lead()
		c.onSlowCards(owner.restartServer)
	}},
	{"server away for 8 s", func(_ *cluster, owner *device) { owner.withoutServer(8 * time.Second) }},
	{"server crashes every 8 s", func(c *cluster, owner *device) {
		for range 3 {
			owner.withoutServer(6 * time.Second)
			c.pass(2 * time.Second)
		}
	}},
}

// TestSteady counts how often each situation stops the program, and moves it to another device.
func TestSteady(t *testing.T) {
	if *rounds == 0 {
		t.Skip("a measurement, which needs -rounds; bench/locks.sh runs it")
	}
	const ttl = 10 * time.Second
	s := buildEdgeraft(t, ttl)
	for _, situation := range situations {
		t.Run(situation.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, s, false)
			c.settle(ttl)
			from := runs.Now()
			var stops, moves int
			for range *rounds {
				c.pass(rand.N(time.Second))
				before := c.newest()
				situation.cause(c, c.devices[before.Device-1])
				c.settle(ttl)
				if c.newest().PID != before.PID {
					stops++
				}
				if c.newest().Device != before.Device {
					moves++
				}
			}
			all := c.runs()
			to := runs.Now()
			overlaps := len(runs.Overlaps(all))
			fmt.Printf("%-36s %d rounds, %d stops, %d moves, %d overlaps, longest gap %.1f s, %.1f %% served\n", situation.name,
				*rounds, stops, moves, overlaps, runs.LongestGap(all, from, to).Seconds(), 100*served(all, from, to).Seconds()/(to-from).Seconds())
			if overlaps > 0 {
				t.Error("two copies ran under edgeraft's lock")
			}
		})
	}
}

func (c *cluster) withoutSwitch(d time.Duration) {
	c.net.Partition([]int{1}, []int{2}, []int{3})
	c.pass(d)
	c.net.Heal()
}

func (c *cluster) onSlowCards(do func()) {
	for _, d := range c.devices {
		d.disk.Slow(func() time.Duration { return time.Second })
		defer d.disk.Slow(nil)
	}
	do()
}

func (d *device) agent() *client.Client {
	agent := client.New(filepath.Join(d.run, "s"))
	d.c.t.Cleanup(agent.Close)
	return agent
}

// lead makes the device the leader.
func (d *device) lead() {
	agent := d.agent()
	lab.Eventually(d.c.t, "the device leads", time.Minute, func() error {
		status, err := agent.Status(d.c.t.Context())
		if err == nil {
			_, err = agent.Transfer(d.c.t.Context(), status.Node.ID)
		}
		return err
	})
	d.c.pass(2 * time.Second)
}

func (d *device) withoutServer(lasts time.Duration) {
	d.kill(d.server())
	d.processes[0].held = true
	d.c.pass(lasts)
	d.processes[0].held = false
	d.processes[0].current = nil
}

// restartServer acts like systemctl restart.
func (d *device) restartServer() {
	d.processes[0].current.Terminate(time.Minute)
	d.processes[0].current = nil
	d.c.pass(8 * time.Second)
}
