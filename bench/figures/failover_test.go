package figures

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// failure is a failure of the leader, with its repair. The leader runs on device i.
type failure struct {
	name string
	// quiet means that no client writes. The followers then notice only the missing heartbeats.
	quiet          bool
	strike, repair func(net *lab.Network, i int, leader *agents.Agent)
}

var failures = []failure{
	{"killed, clients write", false, kill, restart},
	{"killed with a lone write in its socket", false, killAfterWrite, restart},
	{"killed, no traffic", true, kill, restart},
	{"without power or network, clients write", false, isolate, heal},
	{"without power or network, no traffic", true, isolate, heal},
	{"stopped", true, stop, restart},
}

func kill(_ *lab.Network, _ int, leader *agents.Agent) { leader.Process.Kill() }
func isolate(net *lab.Network, i int, _ *agents.Agent) { net.Isolate(i) }
func heal(net *lab.Network, _ int, _ *agents.Agent)    { net.Heal() }
func stop(_ *lab.Network, _ int, leader *agents.Agent) {
	_ = syscall.Kill(leader.Process.PID(), syscall.SIGTERM)
}
func restart(_ *lab.Network, _ int, leader *agents.Agent) {
	_ = leader.Process.Wait(time.Minute) // a killed process returns an error
	leader.Start()
}

// killAfterWrite lets the next write reach the leader's socket, so that no closed port is reported for it.
func killAfterWrite(_ *lab.Network, _ int, leader *agents.Agent) {
	leader.Process.Pause()
	time.AfterFunc(10*time.Millisecond, leader.Process.Kill)
}

// TestFailover measures how long the remaining devices are without a leader.
func TestFailover(t *testing.T) {
	c, net := found(t)
	for _, f := range failures {
		f.measure(t, c, net)
	}
}

// TestFailoverMQTT measures the same time with all messages through a broker. The broker reports
// closed connections.
func TestFailoverMQTT(t *testing.T) {
	c, net := foundMQTT(t, 3, "mqtt")
	for _, f := range failures[:5] {
		f.name = "through a broker: " + f.name
		f.measure(t, c, net)
	}
}

func (f failure) measure(t *testing.T, c *agents.Cluster, net *lab.Network) {
	t.Helper()
	var times []time.Duration
	for n := range *kills {
		leader := c.Leader()
		i := slices.Index(c.Agents, leader)
		survivor := c.Agents[(i+1+n%2)%len(c.Agents)]
		// Waits until the traffic of Leader has ended, and then for a random part of a heartbeat
		// interval.
		pause(time.Second + rand.N(time.Second))
		until := firstWrite
		if f.quiet {
			until = firstLeader
		}
		took, err := until(t.Context(), survivor, func() { f.strike(net, i+1, leader) })
		if err != nil {
			t.Fatalf("%s: %v", f.name, err)
		}
		times = append(times, took)
		f.repair(net, i+1, leader)
		c.AwaitMembers()
	}
	fmt.Printf("fail-over, %s: %s\n", f.name, spread(times))
}

// firstWrite returns the time from the failure of the leader to the acknowledgement of the next
// command.
func firstWrite(ctx context.Context, survivor *agents.Agent, strike func()) (time.Duration, error) {
	began := time.Now()
	strike()
	_, err := survivor.Propose(ctx, []byte("after the leader's end"))
	return time.Since(began), err
}

// firstLeader returns the time from the failure of the leader until a survivor knows the next
// leader. It sends no requests meanwhile, because requests would cause traffic.
func firstLeader(ctx context.Context, survivor *agents.Agent, strike func()) (took time.Duration, err error) {
	before, began := "", time.Time{}
	err = survivor.Events(ctx, func(event api.ClusterEvent) error {
		switch {
		case event.Kind == api.EventState:
			before, began = event.Leader, time.Now()
			strike()
		case event.Leader != "" && event.Leader != before:
			took = time.Since(began)
			return context.Canceled
		}
		return nil
	})
	if took > 0 {
		err = nil
	}
	return took, err
}
