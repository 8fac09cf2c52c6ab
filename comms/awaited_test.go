package comms

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/simlan"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	fastFlush = time.Millisecond
	slowFlush = 20 * time.Millisecond
)

// simCalls has what programs wait for. Taking a job or a lock is a write, and Barrier renews a lease.
var simCalls = map[string]func(*simCluster){
	"write at the leader":      func(c *simCluster) { c.write(0, 64) },
	"write at a follower":      func(c *simCluster) { c.write(1, 64) },
	"long write at a follower": func(c *simCluster) { c.write(1, 3000) },
	"read at the leader":       func(c *simCluster) { c.must(c.members[0].PlainBarrier(c.t.Context())) },
	"read at a follower":       func(c *simCluster) { c.must(c.members[1].PlainBarrier(c.t.Context())) },
	"renewal at the leader":    func(c *simCluster) { c.must(c.members[0].Barrier(c.t.Context())) },
	"renewal at a follower":    func(c *simCluster) { c.must(c.members[1].Barrier(c.t.Context())) },
}

// loseEachPacket repeats a call, and loses a different packet of the call each time.
func loseEachPacket(c *simCluster, name string, call func(*simCluster)) {
	roundTrip := 2 * c.Delay
	plain, packets := c.measure(0, call)
	var worst time.Duration
	for lost := 1; lost <= packets; lost++ {
		took, _ := c.measure(lost, call)
		worst = max(worst, took-plain)
		// A loss may cost the time of roundTrip.timeout, and a millisecond more.
		if took-plain > roundTrip+max(roundTrip/8, timerSlack)+maxAckDelay+time.Millisecond {
			c.t.Errorf("%s takes %v, but %v without packet %d of %d", name, plain, took, lost, packets)
		}
	}
	if len(c.members) == 2 && worst < roundTrip {
		c.t.Errorf("%s: no loss has cost a round trip, so the test has missed the packets", name)
	}
	c.t.Logf("%s: %d packets in %v; a loss costs up to %.1f round trips", name, packets, plain, float64(worst)/float64(roundTrip))
}

func TestLostPacketCostsOneRoundTrip(t *testing.T) {
	testenv.Slow(t)
	for _, roundTrip := range []time.Duration{2 * time.Millisecond, 30 * time.Millisecond} {
		for _, flush := range []time.Duration{fastFlush, slowFlush} {
			t.Run(fmt.Sprintf("round trip %v, flush %v", roundTrip, flush), func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					c := newSimCluster(t, &simlan.LAN{Delay: roundTrip / 2}, flush)
					for name, call := range simCalls {
						loseEachPacket(c, name, call)
					}
					c.cutPower(2) // no other follower can make up for a loss
					for name, call := range simCalls {
						loseEachPacket(c, name+" of two", call)
					}
				})
			})
		}
	}
}

func TestLostPacketCostsAnElectionOneRoundTrip(t *testing.T) {
	testenv.Slow(t)
	const roundTrip = 10 * time.Millisecond
	elect := func(lost int) (took time.Duration, packets int) {
		testenv.Bubble(t, func(t *testing.T) {
			c := newSimCluster(t, &simlan.LAN{Delay: roundTrip / 2}, fastFlush)
			next := c.status(0).Applied + 1 // a new leader commits an entry
			took, packets = c.measure(lost, func(c *simCluster) {
				c.must(c.members[0].comms.Close())
				c.members[1].app.await(next)
				c.members[2].app.await(next)
			})
		})
		return took, packets
	}
	plain, packets := elect(0)
	var worst time.Duration
	for lost := 1; lost <= packets; lost++ {
		took, _ := elect(lost)
		worst = max(worst, took-plain)
	}
	if worst < roundTrip || worst > roundTrip+timerSlack+maxAckDelay {
		t.Errorf("an election takes %v, and up to %v more without one of its %d packets", plain, worst, packets)
	}
}

func TestPacketsWithoutLoss(t *testing.T) {
	idle := func(*simCluster) { time.Sleep(10 * heartbeat) }
	for name, x := range map[string]struct {
		broker bool
		call   func(*simCluster)
		most   int
	}{
		"a lone write":               {call: simCalls["write at the leader"], most: 9},
		"a lone write at a broker":   {broker: true, call: simCalls["write at the leader"], most: 6},
		"a lone write at a follower": {call: simCalls["write at a follower"], most: 10},
		// Each heartbeat is a request and an answer for each of the two followers.
		"ten heartbeats": {call: idle, most: 10 * 4},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			c := newSimCluster(t, &simlan.LAN{Broker: x.broker, Delay: time.Millisecond}, fastFlush)
			if _, packets := c.measure(0, x.call); packets > x.most || packets < 6 {
				t.Errorf("%s: %d packets, want at most %d", name, packets, x.most)
			}
		})
	}
}

// simPair returns alice and bob after their offers.
func simPair(t *testing.T, lan *simlan.LAN) (a, b *Comms) {
	a = simComms(t, lan, 0)
	b = simComms(t, lan, 1)
	for range 10 {
		a.Send(note(alice, bob, 0))
		b.Send(note(bob, alice, 0))
		time.Sleep(heartbeat)
	}
	for len(b.received) > 0 {
		<-b.received
	}
	lan.Begin(nil)
	return a, b
}

func awaited(m raft.Message) raft.Message {
	m.Awaited = true
	return m
}

func loseFirst(number int) bool { return number == 1 }

func TestVoteWaitsForNoLostMessage(t *testing.T) {
	for name, lost := range map[string]raft.Message{
		"an unordered message": note(alice, bob, 1),
		"a short entry":        large(alice, bob, 10, 1),
		"a long entry":         large(alice, bob, 100_000, 1),
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				lan := &simlan.LAN{Delay: time.Millisecond}
				a, b := simPair(t, lan)
				lan.Begin(loseFirst)
				a.Send(awaited(lost))
				time.Sleep(time.Microsecond)
				vote := raft.Message{From: alice, To: bob, Term: 1, Body: raft.VoteRequest{}}
				began := time.Now()
				a.Send(awaited(vote))
				wantSame(t, receive(t, b), vote)
				if took := time.Since(began); took != lan.Delay {
					t.Errorf("behind a lost %T the vote took %v", lost.Body, took)
				}
				wantSame(t, receive(t, b), lost)
			})
		})
	}
}

func TestOffersOutlastLostPackets(t *testing.T) {
	for first := range 16 {
		t.Run(fmt.Sprint("loss after packet ", first), func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				lan := &simlan.LAN{Delay: time.Millisecond}
				began := time.Now()
				lan.Begin(func(number int) bool { return number > first && time.Since(began) < heartbeat })
				a, b := simPair(t, lan)
				lan.Begin(loseFirst)
				a.Send(awaited(note(alice, bob, 1)))
				receiveNote(t, b, 1)
			})
		})
	}
}

func TestAwaitedMessagesArriveOnceAndEntriesInOrder(t *testing.T) {
	const each = 50
	for seed := range uint64(30) {
		testenv.Bubble(t, func(t *testing.T) {
			lan := &simlan.LAN{Delay: time.Duration(1+seed%10) * time.Millisecond}
			a, b := simPair(t, lan)
			losses := rand.New(rand.NewPCG(seed, 1))
			lan.Begin(func(int) bool { return losses.IntN(5) == 0 })
			random := rand.New(rand.NewPCG(seed, 2))
			for i := range uint64(each) {
				a.Send(awaited(large(alice, bob, 1+random.IntN(3*maxPlain/2), i+1)))
				a.Send(awaited(note(alice, bob, i)))
				b.Send(awaited(note(bob, alice, i))) // so that pieces carry acks
				time.Sleep(time.Duration(1+random.IntN(10)) * time.Millisecond)
			}
			time.Sleep(time.Minute)
			arrived := len(b.received)
			notes := map[uint64]bool{}
			var last raft.Index
			for range arrived {
				switch body := receive(t, b).Body.(type) {
				case raft.ReadRequest:
					notes[body.Seq] = true
				case raft.AppendRequest:
					if last++; body.PrevIndex != last {
						t.Fatalf("seed %d: entry %d came in the place of %d", seed, body.PrevIndex, last)
					}
				}
			}
			if arrived != 2*each || len(notes) != each {
				t.Errorf("seed %d: %d messages arrived, with %d different notes", seed, arrived, len(notes))
			}
		})
	}
}

// The link carries the messages, but not an ack for each.
func TestCongestedLinkStillCarriesItsLoad(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const messages = 1000
		lan := &simlan.LAN{Delay: time.Millisecond}
		a, b := simPair(t, lan)
		lan.SlowDown(17 * time.Millisecond)
		arrived := 0
		wait := func(d time.Duration) {
			for time.Sleep(d); len(b.received) > 0; arrived++ {
				<-b.received
			}
		}
		for i := range uint64(messages / 2) {
			a.Send(awaited(note(alice, bob, i)))
			wait(20 * time.Millisecond)
			a.Send(awaited(large(alice, bob, 100, i+1)))
			wait(20 * time.Millisecond)
		}
		wait(heartbeat)
		repeated := b.Stats().Dropped[string(dropDuplicateFragment)]
		if arrived != messages || repeated > messages/50 {
			t.Errorf("%d of %d messages have arrived, and %d repetitions", arrived, messages, repeated)
		}
	})
}

// A tunnel drops long packets. The post must not block its lane for good.
func TestShortMessagesKeepNoStuckPostAlive(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		a, _ := simPair(t, &simlan.LAN{Delay: time.Millisecond, Longest: 1000})
		receipt := a.PostWithReceipt(bob, nil, make([]byte, 5000))
		for i := range uint64(2 * flowTimeout / heartbeat) {
			a.Send(awaited(note(alice, bob, i)))
			time.Sleep(heartbeat)
		}
		if len(receipt) == 0 || <-receipt {
			t.Error("the post was not given up")
		}
	})
}

func TestSlowSpellIsForgotten(t *testing.T) {
	for name, afterwards := range map[string]func(*simCluster){
		"after an idle minute": func(*simCluster) { time.Sleep(time.Minute) },
		"after some writes": func(c *simCluster) {
			for range roundTripMemory {
				c.write(1, 64)
				time.Sleep(time.Second)
			}
		},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			c := newSimCluster(t, &simlan.LAN{Delay: time.Millisecond}, fastFlush)
			c.SlowDown(30 * time.Millisecond)
			for range 5 {
				c.write(1, 64)
			}
			c.SlowDown(0)
			afterwards(c)
			loseEachPacket(c, "a write "+name, simCalls["write at a follower"])
		})
	}
}

func TestNoCallStallsUnderSteadyLoss(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(3) {
		testenv.Bubble(t, func(t *testing.T) {
			c := newSimCluster(t, &simlan.LAN{Delay: time.Millisecond}, fastFlush)
			losses := rand.New(rand.NewPCG(seed, 1))
			c.Begin(func(int) bool { return losses.IntN(10) == 0 })
			for range 50 {
				for name, call := range simCalls {
					began := time.Now()
					call(c)
					if took := time.Since(began); took > election {
						t.Errorf("seed %d: a %s took %v", seed, name, took)
					}
					time.Sleep(70 * time.Millisecond)
				}
			}
		})
	}
}

func TestSilentDeviceGetsNoRepetitionsUntilItReturns(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		lan := &simlan.LAN{Delay: time.Millisecond}
		a, b := simPair(t, lan)
		lan.Begin(func(int) bool { return true })
		for i := range uint64(3) {
			a.Send(awaited(note(alice, bob, i)))
			time.Sleep(2 * flowTimeout)
		}
		if repeated := a.Stats().Dropped[string(dropUnacknowledged)]; repeated != 1 {
			t.Errorf("%d messages were repeated, want only the first", repeated)
		}
		lan.Begin(nil)
		b.Send(note(bob, alice, 1))
		receiveNote(t, a, 1)
		lan.Begin(loseFirst)
		a.Send(awaited(note(alice, bob, 9)))
		receiveNote(t, b, 9)
	})
}
