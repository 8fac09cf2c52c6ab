package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// giveUpAfter ends a call, which then counts with this time.
const giveUpAfter = 10 * time.Second

// lines gives each device a delay line. A packet passes two of them.
func lines(each lab.Line) func(*lab.Network) {
	return func(n *lab.Network) {
		for i := range devices {
			n.AddLine(i+1, each)
		}
	}
}

var networks = []struct {
	name  string
	spoil func(*lab.Network)
}{
	{"5-percent", func(n *lab.Network) { n.Loss(5) }},
	{"20-percent", func(n *lab.Network) { n.Loss(20) }},
	{"bursts", lines(lab.Line{LossPercent: 2.5, Burst: 3})},
	{"far", lines(lab.Line{RoundTrip: 15 * time.Millisecond, Jitter: 3 * time.Millisecond, LossPercent: 2.5})},
	{"far-clean", lines(lab.Line{RoundTrip: 15 * time.Millisecond, Jitter: 3 * time.Millisecond})},
	{"clean", func(*lab.Network) {}},
}

// TestLoss measures lone calls on bad networks. The calls need little processor time, so all systems run at once.
func TestLoss(t *testing.T) {
	chosen := networks
	if !*measure {
		chosen = networks[:1]
	}
	for _, network := range chosen {
		t.Run(network.name, func(t *testing.T) {
			systems := startAll(t, func() *lab.Network { return lab.New(t, devices) })
			var callers []*caller
			for _, s := range systems {
				callers = append(callers, newCaller(t, s))
				network.spoil(s.network)
			}
			var running sync.WaitGroup
			for _, c := range callers {
				running.Go(func() { c.run(t.Context()) })
			}
			running.Wait()
			for _, c := range callers {
				fmt.Printf("network %-10s %-11s %4d rounds, %d calls failed; mean / 99th percentile in ms: seen %s, write %s, read %s\n",
					network.name, c.name, len(c.seen), c.failed, summary(c.seen), summary(c.written), summary(c.readings))
			}
		})
	}
}

// caller writes and reads at one follower, and watches at the other.
type caller struct {
	*system
	at        int
	sightings chan sighting

	seen, written, readings []time.Duration
	failed                  int
}

type sighting struct {
	key string
	at  time.Time
}

// newCaller returns when the watch has shown a write.
func newCaller(t *testing.T, s *system) *caller {
	followers := s.devicesAt(t, "followers")
	c := &caller{system: s, at: followers[0], sightings: make(chan sighting, 1024)}
	go s.watch(t.Context(), followers[1], func(key string) { c.sightings <- sighting{key, time.Now()} })
	lab.Eventually(t, "the watch of "+s.name+" shows a write", time.Minute, func() error {
		_, _, err := c.writeAndSee(t.Context(), "first")
		return err
	})
	return c
}

func (c *caller) run(ctx context.Context) {
	pause := func() { <-time.After(20*time.Millisecond + rand.N(60*time.Millisecond)) }
	for end := time.Now().Add(*lasts); time.Now().Before(end); {
		key := fmt.Sprint("key-", len(c.seen))
		pause()
		written, seen, err := c.writeAndSee(ctx, key)
		if err != nil {
			c.failed++
		}
		c.written = append(c.written, written)
		c.seen = append(c.seen, seen)
		pause()
		c.timeRead(ctx, key)
	}
}

func (c *caller) writeAndSee(ctx context.Context, key string) (written, seen time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, giveUpAfter)
	defer cancel()
	began := time.Now()
	err = c.write(ctx, c.at, key, make([]byte, valueBytes))
	written = time.Since(began)
	if err != nil {
		return written, written, err
	}
	for {
		select {
		case s := <-c.sightings:
			if s.key == key {
				return written, s.at.Sub(began), nil
			}
		case <-ctx.Done():
			return written, giveUpAfter, ctx.Err()
		}
	}
}

func (c *caller) timeRead(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, giveUpAfter)
	defer cancel()
	began := time.Now()
	if err := c.read(ctx, c.at, key); err != nil {
		c.failed++
	}
	c.readings = append(c.readings, time.Since(began))
}

func summary(all []time.Duration) string {
	var sum time.Duration
	for _, took := range all {
		sum += took
	}
	slices.Sort(all)
	return fmt.Sprintf("%5.1f / %4.0f", milliseconds(sum)/float64(len(all)), milliseconds(all[len(all)*99/100]))
}

// TestPackets counts the packets of all three devices on a network without loss.
func TestPackets(t *testing.T) {
	if !*measure {
		return
	}
	systems := startAll(t, func() *lab.Network { return lab.New(t, devices) })
	<-time.After(15 * time.Second) // until discovery sends fewer queries
	var before []activity
	for _, s := range systems {
		before = append(before, s.activity(t))
	}
	<-time.After(*lasts)
	for i, s := range systems {
		after := s.activity(t)
		fmt.Printf("packets %-11s idle: %.1f a second, and %.1f wake-ups\n", s.name,
			(after.packets-before[i].packets)/lasts.Seconds(), (after.wakeUps-before[i].wakeUps)/lasts.Seconds())
	}
	for _, s := range systems {
		fmt.Printf("packets %-11s for a lone write: %.1f at the leader, %.1f at a follower\n", s.name,
			packetsOfAWrite(t, s, "leader"), packetsOfAWrite(t, s, "followers"))
	}
}

func packetsOfAWrite(t *testing.T, s *system, place string) float64 {
	const writes, perSecond = 100, 17 // out of step with the ticks
	at := s.devicesAt(t, place)[0]
	before := s.activity(t)
	calls := agents.Offer(t, perSecond, writes, func(ctx context.Context, _ int) error {
		return s.write(ctx, at, "key", make([]byte, valueBytes))
	})
	if _, failed := agents.Median(calls); failed > 0 {
		t.Errorf("%s: %d writes have failed", s.name, failed)
	}
	return (s.activity(t).packets - before.packets) / writes
}
