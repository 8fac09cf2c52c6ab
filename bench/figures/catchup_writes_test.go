package figures

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// comeback describes the return of a device to a cluster with the smallest log.
type comeback struct {
	name      string
	mqtt      bool
	values    int           // of 60 kB, in the state
	pace      time.Duration // between two writes of 60 kB; 0: none are made
	megabits  int           // of the leader's link; 0: no limit
	receives  int           // megabits of the returning device's link; 0: no limit
	roundTrip time.Duration
	loss      float64 // percent, on the link of the returning device
}

// run returns the time from the start of the device until it is current, or patience. It
// also returns the duration of the slowest write, and the number that a full log refused. The leader must stay.
func (c comeback) run(t testing.TB, release string, patience time.Duration) (took, slowest time.Duration, refused int) {
	net := lab.New(t, 4)
	settings := []string{"EDGERAFT_LIMITS_LOG_BYTES=1048576"}
	if c.mqtt {
		startBroker(t, net)
		settings = append(settings, "EDGERAFT_TRANSPORTS=mqtt", "EDGERAFT_MQTT_BROKERS=mqtt://"+net.Addr(4)+":1883")
	}
	cluster := agents.New(t, net, 3, settings...)
	if release != "" {
		cluster.Use(release)
	}
	cluster.Found()
	leader := cluster.Leader()
	late := cluster.Agents[leader.Number%3]
	late.Process.Kill()
	put := func(i int) error {
		_, err := leader.Put(t.Context(), fmt.Sprint("key/", i%c.values), make([]byte, 60_000), client.PutOptions{})
		return err
	}
	for i := range c.values + 20 { // at full speed, a log of this size may be full until its snapshot is stored
		lab.Eventually(t, "the state grows", time.Minute, func() error { return put(i) })
	}
	if c.megabits != 0 {
		net.Limit(leader.Number, c.megabits)
	}
	if c.receives != 0 {
		net.Limit(late.Number, c.receives)
	}
	if c.roundTrip != 0 {
		net.Delay(late.Number, c.roundTrip, c.loss)
	}
	before := statusOf(t, leader).Node.Term

	late.Start()
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	read := make(chan time.Duration, 1)
	go func() {
		for ctx.Err() == nil && !isCurrent(ctx, late) {
		}
		read <- min(time.Since(began), patience)
	}()
	for i, pace := 0, time.Tick(c.pace); took == 0; i++ {
		select {
		case took = <-read:
		case <-pace:
			asked := time.Now()
			if err := put(i); err != nil {
				if refused++; client.Code(err) != api.CodeLogFull {
					t.Error(err)
				}
			}
			slowest = max(slowest, time.Since(asked))
		}
	}
	if after := statusOf(t, leader).Node.Term; after != before {
		t.Errorf("the term went from %d to %d", before, after)
	}
	return took, slowest, refused
}

// isCurrent reports whether a linearizable read is quick. A slow one also succeeds on a device that gets one
// snapshot after the other.
func isCurrent(ctx context.Context, a *agents.Agent) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := a.Get(ctx, "key/0", client.GetOptions{})
	return err == nil
}

// The transfer of the snapshot lasts for more writes than the log holds.
func TestCatchUpUnderWritesWithASmallLog(t *testing.T) {
	t.Parallel()
	patience := 2 * time.Minute
	c := comeback{values: 64, pace: time.Second / 3, megabits: 6}
	if took, _, refused := c.run(t, "", patience); took == patience || refused > 0 {
		t.Errorf("%d writes failed, and the catch-up took %v of %v", refused, took, patience)
	}
}

// BenchmarkCatchUp compares with the last release. 30 s means that the device did not catch up.
func BenchmarkCatchUp(b *testing.B) {
	const far = 10 * time.Millisecond
	for _, c := range []comeback{
		{name: "15MB", values: 250},
		{name: "15MB,10ms,2%", values: 250, roundTrip: far, loss: 2},
		{name: "15MB,mqtt", values: 250, mqtt: true},
		{name: "15MB,mqtt,10ms,2%", values: 250, mqtt: true, roundTrip: far, loss: 2},
		{name: "4MB,writes", values: 64, pace: time.Second / 3},
		{name: "4MB,flood,20Mbit", values: 64, pace: time.Millisecond, receives: 20},
		{name: "4MB,writes,6Mbit", values: 64, pace: time.Second / 3, megabits: 6},
		{name: "4MB,writes,6Mbit,mqtt", values: 64, pace: time.Second / 3, megabits: 6, mqtt: true},
	} {
		for _, version := range [][2]string{{lab.LastRelease, lab.ReleaseBinary(b, lab.LastRelease)}, {"now", ""}} {
			b.Run(c.name+"/"+version[0], func(b *testing.B) {
				took, slowest, refused := c.run(b, version[1], 30*time.Second)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(took.Seconds(), "s-to-current")
				b.ReportMetric(slowest.Seconds(), "s-slowest-write")
				b.ReportMetric(float64(refused), "failed-writes")
			})
		}
	}
}
