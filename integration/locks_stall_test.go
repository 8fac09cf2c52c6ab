package integration

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// One of three voters is dead, the card of another one stalls, and a key is written. With the default
// timing and TTL, the program under a lock runs on, and the write succeeds after the stall.
func TestLockOutlastsAStallWithADeadVoter(t *testing.T) {
	t.Parallel()
	for _, card := range []string{"leader", "follower"} {
		t.Run(card, func(t *testing.T) {
			t.Parallel()
			net := lab.New(t, 3)
			c := &locked{
				cluster: &cluster{t: t, net: net}, wrappers: map[*agent]*lab.Process{},
				file: filepath.Join(t.TempDir(), "runs"), ttl: 10 * time.Second,
			}
			if err := runs.Create(c.file); err != nil {
				t.Fatal(err)
			}
			disks := map[*agent]*powercut.Disk{}
			for i := range 3 {
				a := newAgent(t, net, i+1, peersOf(3)...)
				disks[a] = lab.Disk(t, filepath.Join(a.dir, "data"))
				c.agents = append(c.agents, a)
			}
			c.form()
			leader := c.awaitLeader(c.agents)
			follower := c.others(leader)[0]
			c.startWrapper(follower)
			c.owner(0)
			c.others(leader)[1].proc.Kill()

			stalled := map[string]*agent{"leader": leader, "follower": follower}[card]
			stick := make(chan struct{})
			release := sync.OnceFunc(func() { close(stick) })
			t.Cleanup(release)
			disks[stalled].Slow(func() time.Duration { <-stick; return 0 })
			net.Start(follower.i, lab.Command{Name: "a write", Args: follower.commandLine("put", "door", "open"), Env: follower.env})
			// The finding takes 30 s, which is longer than raft.Config.StallTicks and a TTL together.
			stalled.awaitFinding("disk_stuck")
			from := runs.Now()
			lab.Eventually(t, "the program runs through the stall", c.ttl*slowness, func() error {
				if first := c.workers()[0]; first.Last() < from {
					return fmt.Errorf("it was last seen %v before the finding", from-first.Last())
				}
				return nil
			})

			release()
			lab.Eventually(t, "the key is written", 30*time.Second*slowness, func() error {
				_, err := follower.cli("", "get", "door")
				return err
			})
			if all := c.workers(); len(all) != 1 {
				t.Errorf("the program was restarted: %+v", all)
			}
		})
	}
}
