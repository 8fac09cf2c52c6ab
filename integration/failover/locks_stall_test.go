package failover

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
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
			c := &harness.Locked{
				Cluster: &harness.Cluster{T: t, Net: net}, Wrappers: map[*harness.Agent]*lab.Process{},
				File: filepath.Join(t.TempDir(), "runs"), TTL: 10 * time.Second,
			}
			if err := runs.Create(c.File); err != nil {
				t.Fatal(err)
			}
			disks := map[*harness.Agent]*powercut.Disk{}
			for i := range 3 {
				a := harness.NewAgent(t, net, i+1, harness.PeersOf(3)...)
				disks[a] = lab.Disk(t, filepath.Join(a.Dir, "data"))
				c.Agents = append(c.Agents, a)
			}
			c.Form()
			leader := c.AwaitLeader(c.Agents)
			follower := c.Others(leader)[0]
			c.StartWrapper(follower)
			c.Owner(0)
			c.Others(leader)[1].Proc.Kill()

			stalled := map[string]*harness.Agent{"leader": leader, "follower": follower}[card]
			stick := make(chan struct{})
			release := sync.OnceFunc(func() { close(stick) })
			t.Cleanup(release)
			disks[stalled].Slow(func() time.Duration { <-stick; return 0 })
			net.Start(follower.Number, lab.Command{Name: "a write", Args: follower.CommandLine("put", "door", "open"), Env: follower.Env})
			// The finding takes 30 s, which is longer than raft.Config.StallTicks and a TTL together.
			stalled.AwaitFinding("disk_stuck")
			from := runs.Now()
			lab.Eventually(t, "the program runs through the stall", c.TTL*harness.Slowness, func() error {
				if first := c.Workers()[0]; first.Last() < from {
					return fmt.Errorf("it was last seen %v before the finding", from-first.Last())
				}
				return nil
			})

			release()
			lab.Eventually(t, "the key is written", 30*time.Second*harness.Slowness, func() error {
				_, err := follower.CLI("", "get", "door")
				return err
			})
			if all := c.Workers(); len(all) != 1 {
				t.Errorf("the program was restarted: %+v", all)
			}
		})
	}
}
