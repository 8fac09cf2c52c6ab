package agent

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// fullDisks fills the disks of two of three voters.
func fullDisks(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1, append(harness.PeersOf(3), "EDGERAFT_LIMITS_LOG_BYTES=134217728")...)
		a.SmallDisk(48 << 20)
		c.Agents = append(c.Agents, a)
	}
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	full := c.Others(leader)
	var room []func()
	fill := func() {
		for _, a := range full {
			room = append(room, a.FillDisk())
		}
		for n := 0; ; n++ {
			_, err := leader.Client.Put(t.Context(), fmt.Sprintf("key/%d", n%50), []byte(strings.Repeat("x", 60_000)), client.PutOptions{})
			if err != nil && lacksFinding(full[0], "disk_full") == nil && lacksFinding(full[1], "disk_full") == nil {
				return
			}
			if n > 1000 {
				t.Fatalf("put %d, with the disks of two full: %v", n, err)
			}
		}
	}
	return []whyFault{
		{"its disk is full, and another's", fill, full[0], "majority_full", []string{"Nothing can be changed: the disks of device-"}, "df -h ", nil, nil},
		{"the disks of a majority are full, and another is asked", nil, leader, "majority_full",
			[]string{"2 of 3 voters must have room", full[0].Name(), full[1].Name()}, "df -h ", func(string) {
				for _, empty := range room {
					empty()
				}
				for _, a := range full {
					awaitWell(t, a, "with room again")
				}
			}, nil},
	}
}

// stuckDisks blocks the writes of two of three voters.
func stuckDisks(t *testing.T) []whyFault {
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	disks := map[*harness.Agent]*powercut.Disk{}
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1, harness.PeersOf(3)...)
		disks[a] = lab.Disk(t, filepath.Join(a.Dir, "data"))
		c.Agents = append(c.Agents, a)
	}
	c.Form()
	leader := c.AwaitLeader(c.Agents)
	stuck := c.Others(leader)
	stick := make(chan struct{})
	release := sync.OnceFunc(func() { close(stick) })
	t.Cleanup(release)
	return []whyFault{
		{"the disks of a majority are stuck, and another is asked", func() {
			for _, a := range stuck {
				disks[a].Slow(func() time.Duration { <-stick; return 0 })
			}
			net.Start(leader.Number, lab.Command{Name: "a write", Args: append(harness.Program, "put", "k", "v"), Env: leader.Env})
		}, leader, "majority_stuck", []string{"Nothing can be changed: the disks of ", stuck[0].Name(), stuck[1].Name()}, "dmesg", nil, nil},
		{"the disk is stuck", func() {
			stuck[0].AwaitFinding("disk_stuck", "The disk of "+stuck[0].Name()+" is stuck")
		}, stuck[0], "majority_stuck", []string{stuck[0].Name()}, "dmesg", func(string) {
			release()
			for _, a := range c.Agents {
				awaitWell(t, a, "with disks that go on")
			}
		}, nil},
	}
}
