package server_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
	"github.com/edgeraft/edgeraft/raft/server"
)

// lossyPort drops a share of the messages.
type lossyPort struct {
	*memory.Port
	random  *rand.Rand
	percent int
}

func (p lossyPort) Send(m raft.Message) {
	if p.random.IntN(100) >= p.percent {
		p.Port.Send(m)
	}
}

// plainCluster has devices with one Config, to which it adds only their IDs.
type plainCluster struct {
	t           *testing.T
	config      server.Config
	lossPercent int
	network     memory.Network
	devices     []*plainDevice
}

type plainDevice struct {
	*server.Server
	log  memory.Log
	stop func()
}

func (c *plainCluster) start(i int) {
	c.t.Helper()
	d := c.devices[i]
	cfg := c.config
	cfg.Core.ID = raft.NodeIDFrom([10]byte{byte(i)})
	port := lossyPort{c.network.Connect(cfg.Core.ID), rand.New(rand.NewPCG(1, uint64(i))), c.lossPercent}
	s, err := server.New(cfg, server.Parts{Comms: port, Log: &d.log, App: &text{}}, d.log.Stored())
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	d.Server = s
	d.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			c.t.Errorf("run device %d: %v", i, err)
		}
	})
	c.t.Cleanup(d.stop)
}

// form returns after a simulated minute, in which the devices join and get their votes.
func (c *plainCluster) form(devices int) {
	c.t.Helper()
	for i := range devices {
		c.devices = append(c.devices, new(plainDevice))
		c.start(i)
	}
	if c.config.Core.Founding.Expect == 0 {
		if err := c.devices[0].Found(c.t.Context(), raft.ClusterIDFrom([16]byte{1})); err != nil {
			c.t.Fatal(err)
		}
	}
	<-time.After(time.Minute)
}

// propose returns the state after a command.
func (c *plainCluster) propose(i int, command string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	applied, err := c.devices[i].Propose(ctx, []byte(command))
	if err != nil {
		c.t.Errorf("propose %s: %v", command, err)
		return ""
	}
	if !strings.HasSuffix(string(applied.Result), command) {
		c.t.Errorf("%s got the result of another command", command)
	}
	return string(applied.Result)
}

func withSparseConfigs(t *testing.T, test func(*testing.T, *plainCluster)) {
	for name, cfg := range map[string]server.Config{
		"identity": {},
		"timing":   {Tick: 10 * time.Millisecond, Core: raft.Config{ElectionTicks: 30, HeartbeatTicks: 10, Random: rand.IntN}},
		"founders": {Core: raft.Config{Founding: raft.FoundingConfig{Expect: 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) { test(t, &plainCluster{t: t, config: cfg}) })
		})
	}
}

func TestDefaultsApplyEachCommandOnce(t *testing.T) {
	const each = 50
	command := func(device, n int) string { return fmt.Sprintf("(%d.%d)", device, n) }
	withSparseConfigs(t, func(t *testing.T, c *plainCluster) {
		c.lossPercent = 5
		c.form(3)
		for n := range each {
			var callers sync.WaitGroup
			for i := range c.devices {
				callers.Go(func() { c.propose(i, command(i, n)) })
			}
			callers.Wait()
		}
		state := c.propose(0, "end")
		for n := range each {
			for i := range c.devices {
				if times := strings.Count(state, command(i, n)); times != 1 {
					t.Errorf("%s was applied %d times", command(i, n), times)
				}
			}
		}
	})
}

func TestDefaultsSurviveTheLossOfTheFounder(t *testing.T) {
	withSparseConfigs(t, func(_ *testing.T, c *plainCluster) {
		c.form(3)
		c.devices[0].stop()
		c.propose(1, "without the founder")
	})
}

func TestDefaultsTellTheRunsOfADeviceApart(t *testing.T) {
	withSparseConfigs(t, func(_ *testing.T, c *plainCluster) {
		c.form(4) // one stays a learner
		for i, d := range c.devices {
			for run := range 3 {
				c.propose(i, fmt.Sprintf("(device %d, run %d)", i, run))
				d.stop()
				c.start(i)
			}
		}
	})
}

func TestDefaultsTakeSnapshotsBeforeASmallLogIsFull(t *testing.T) {
	withSparseConfigs(t, func(_ *testing.T, c *plainCluster) {
		c.config.Core.MaxLogBytes = 8 << 10
		c.form(3)
		for n := range 100 {
			c.propose(0, fmt.Sprintf("(%d)", n))
			synctest.Wait() // for all three logs
		}
	})
}
