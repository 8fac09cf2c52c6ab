package server

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// All times in this file are virtual.

const (
	ms        = time.Millisecond
	slowFlush = 20 * ms
	// thinkTime is the time from a client's answer to its next command.
	thinkTime = 300 * time.Microsecond
	// warmUp is the number of writes of each client after which a leader has learned to gather.
	warmUp = 30
)

// slowCluster is a cluster of three devices. The first one leads.
type slowCluster struct {
	*world
	all []*device
}

// withCards runs a test on a cluster with a delay of the network, and a flush time for each device.
func withCards(t *testing.T, delay time.Duration, flush [3]time.Duration, test func(*testing.T, slowCluster)) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startWith(t, 3, func(w *world) {
			w.appendBytes = raft.DefaultMaxAppendBytes
			w.lan.delay = delay
		})
		defer w.haltAll()
		c := slowCluster{w, append([]*device{w.leader()}, w.followers()...)}
		for i, d := range c.all {
			d.card.set(flush[i], nil)
		}
		test(t, c)
	})
}

var slowCards = [3]time.Duration{slowFlush, slowFlush, slowFlush}

// write commits a command, and returns the time until the device began to store it.
func (c slowCluster) write(d *device, size int) (waited time.Duration) {
	began := time.Now()
	_, err := d.ProposeLogged(timeout(c.t, time.Minute), make([]byte, size), func(raft.Index) { waited = time.Since(began) })
	if err != nil {
		c.t.Error(err)
	}
	return waited
}

// repeat runs clients that each make a number of writes, and calls done after each write.
func (c slowCluster) repeat(at []*device, clients, writes, size int, done func(write int, waited, took time.Duration)) {
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			<-time.After(time.Duration(i) * slowFlush / time.Duration(clients))
			for write := range writes {
				<-time.After(thinkTime)
				began := time.Now()
				waited := c.write(at[i%len(at)], size)
				done(write, waited, time.Since(began))
			}
		})
	}
	running.Wait()
}

// train makes the leader gather for a number of its own clients. It returns at their last answer.
func (c slowCluster) train(clients int) {
	c.repeat(c.all[:1], clients, warmUp, 1, func(int, time.Duration, time.Duration) {})
}

func TestClientsShareFlush(t *testing.T) {
	for name, row := range map[string]struct {
		clients  int
		from, to int // the devices that have clients
		delay    time.Duration
		cards    [3]time.Duration
	}{
		"at the leader":     {clients: 4, from: 0, to: 1, delay: ms / 5, cards: slowCards},
		"at the followers":  {clients: 16, from: 1, to: 3, delay: ms / 5, cards: slowCards},
		"everywhere":        {clients: 64, from: 0, to: 3, delay: ms / 5, cards: slowCards},
		"a slow network":    {clients: 16, from: 0, to: 3, delay: 2 * ms, cards: slowCards},
		"one slow follower": {clients: 16, from: 0, to: 3, delay: ms / 5, cards: [3]time.Duration{19 * ms, slowFlush, 50 * ms}},
		"a slow leader":     {clients: 16, from: 0, to: 3, delay: ms / 5, cards: [3]time.Duration{100 * ms, 19 * ms, slowFlush}},
	} {
		t.Run(name, func(t *testing.T) {
			withCards(t, row.delay, row.cards, func(t *testing.T, c slowCluster) {
				const writes = 20
				var sum atomic.Int64
				c.repeat(c.all[row.from:row.to], row.clients, warmUp+writes, 1, func(write int, _, took time.Duration) {
					if write >= warmUp {
						sum.Add(int64(took))
					}
				})
				mean := time.Duration(sum.Load()) / time.Duration(writes*row.clients)
				if want := slowFlush + 4*row.delay + 2*ms; mean > want {
					t.Errorf("a write takes %v, want at most %v: one flush and two round trips", mean, want)
				}
			})
		})
	}
}

func TestCommandsThatNeverWait(t *testing.T) {
	for name, row := range map[string]struct {
		clients, size int
		delay, flush  time.Duration
	}{
		"a lone client":                   {clients: 1, size: 1, delay: ms, flush: slowFlush},
		"fast disks":                      {clients: 16, size: 1, delay: ms / 5, flush: 3 * ms},
		"fast disks and a distant quorum": {clients: 16, size: 1, delay: 20 * ms, flush: ms},
		"large commands":                  {clients: 16, size: 2000, delay: ms, flush: slowFlush},
	} {
		t.Run(name, func(t *testing.T) {
			withCards(t, row.delay, [3]time.Duration{row.flush, row.flush, row.flush}, func(t *testing.T, c slowCluster) {
				var waits atomic.Int64
				c.repeat(c.all[:1], row.clients, 2*warmUp, row.size, func(_ int, waited, _ time.Duration) {
					if waited > 0 {
						waits.Add(1)
					}
				})
				if n := waits.Load(); n > 0 {
					t.Errorf("%d commands have waited", n)
				}
			})
		})
	}
}

func TestRandomWritesSeldomWait(t *testing.T) {
	testenv.Slow(t)
	for name, row := range map[string]struct {
		perSecond float64
		writes    int64
		delay     time.Duration
		cards     [3]time.Duration
	}{
		"rare":             {perSecond: 5, writes: 500, delay: ms, cards: slowCards},
		"one per flush":    {perSecond: 50, writes: 1000, delay: ms, cards: slowCards},
		"ten per flush":    {perSecond: 500, writes: 4000, delay: ms, cards: slowCards},
		"a slow leader":    {perSecond: 200, writes: 2000, delay: ms, cards: [3]time.Duration{100 * ms, slowFlush, slowFlush}},
		"a distant quorum": {perSecond: 200, writes: 2000, delay: 20 * ms, cards: [3]time.Duration{6 * ms, 6 * ms, 6 * ms}},
	} {
		t.Run(name, func(t *testing.T) {
			withCards(t, row.delay, row.cards, func(t *testing.T, c slowCluster) {
				c.train(1) // the leader needs a few flushes to notice the other load
				random := rand.New(rand.NewPCG(1, 2))
				var waits atomic.Int64
				var running sync.WaitGroup
				for range row.writes {
					<-time.After(time.Duration(random.ExpFloat64() * float64(time.Second) / row.perSecond))
					running.Go(func() {
						if c.write(c.all[0], 1) > 0 {
							waits.Add(1)
						}
					})
				}
				running.Wait()
				if n := waits.Load(); n > row.writes/20 {
					t.Errorf("%d of %d commands have waited", n, row.writes)
				}
			})
		})
	}
}

func TestWaitForClientsThatLeftIsShort(t *testing.T) {
	for flush, most := range map[time.Duration]time.Duration{slowFlush: slowFlush / 3, 75 * ms: maxGatherWait} {
		withCards(t, ms, [3]time.Duration{flush, flush, flush}, func(t *testing.T, c slowCluster) {
			c.train(4)
			together := func(n int) (waited time.Duration) {
				var running sync.WaitGroup
				for range n - 1 {
					running.Go(func() { c.write(c.all[0], 1) })
				}
				defer running.Wait()
				return c.write(c.all[0], 1)
			}
			together(4)
			if waited := together(1); waited == 0 || waited > most {
				t.Errorf("with a flush of %v the last client has waited %v, want up to %v", flush, waited, most)
			}
			if waited := together(1); waited > 0 {
				t.Errorf("with a flush of %v the last client has waited again, for %v", flush, waited)
			}
		})
	}
}

func TestCommandsDoNotWaitForStuckFlush(t *testing.T) {
	for flush, most := range map[time.Duration]time.Duration{slowFlush: 4 * slowFlush, 200 * ms: maxGatherHold} {
		withCards(t, ms, [3]time.Duration{flush, flush, flush}, func(t *testing.T, c slowCluster) {
			c.train(1)
			for _, d := range c.all {
				d.card.set(3*time.Second, nil)
			}
			var first sync.WaitGroup
			first.Go(func() { c.write(c.all[0], 1) })
			synctest.Wait()
			if waited := c.write(c.all[0], 1); waited == 0 || waited > most {
				t.Errorf("with a usual flush of %v a command has waited %v, want up to %v", flush, waited, most)
			}
			first.Wait()
		})
	}
}
