package queue

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	subscriberRounds = 3
	// subscriberCommands is several times what a subscription holds, so workers that fall behind slow the producer down.
	subscriberCommands = 100_000
	loneCommands       = 40 // in each round
)

// commandSpeeds adds up the rounds with or without subscribers.
type commandSpeeds struct {
	lines     rate // until the producer has ended
	delivered rate // until all subscribers are done
	lone      []time.Duration
}

// BenchmarkSubscribers measures a producer at a follower, without subscribers and with one on each device. The rounds
// take turns in one cluster. It fails unless each subscriber gets every command once and in order.
//
//	bench/queue.sh -bench Subscribers
func BenchmarkSubscribers(b *testing.B) {
	s := foundOnSlowCards(b, agents.New(b, nil, devices))
	var without, with commandSpeeds
	for range subscriberRounds {
		without.addRound(s, nil)
		with.addRound(s, s.cluster.Agents)
	}
	s.checkLeader()

	printHead("with a flush of "+flushTime.String(), "commands a second through `propose --lines`", "the same until all are delivered",
		"a lone `propose` in flushes: median, 95th percentile, longest")
	printRow("without subscribers", without.lines.String(), "", inFlushes(without.lone))
	printRow(fmt.Sprintf("%d subscribers with `--batch %d`", devices, api.MaxBatch), with.lines.String(), with.delivered.String(), inFlushes(with.lone))
	share := func(r rate) string { return fmt.Sprintf("%.2f", r.perSecond()/without.lines.perSecond()) }
	printRow("the ratio", share(with.lines), share(with.delivered), "")

	s.printDevicesHead("memory with subscribers")
	s.printDevices("MiB resident: the peak", func(a *agents.Agent) string { return mebibytes(a.Process.PeakMemory()) })
}

// addRound has a subscriber on each of the given devices.
func (c *commandSpeeds) addRound(s *sensor, on []*agents.Agent) {
	var subscribers []*subscriber
	for _, a := range on {
		subscribers = append(subscribers, startSubscriber(s, a))
	}
	sent := &readings{t: s.t}
	awaitDelivery := func() {
		total, _ := sent.counts()
		for _, each := range subscribers {
			each.awaitDone(total)
		}
	}
	// Each lone command waits for the reports on the one before, which would otherwise be flushing when it arrives.
	for range loneCommands {
		time.Sleep(2*flushTime + rand.N(flushTime))
		began := time.Now()
		_, err := s.Propose(s.t.Context(), sent.next())
		c.lone = append(c.lone, time.Since(began))
		must(s.t, err)
		awaitDelivery()
	}
	c.delivered.add(subscriberCommands, func() {
		c.lines.add(subscriberCommands, func() { s.feed(s.proposeLines(), sent, times(subscriberCommands)) })
		awaitDelivery()
	})
	for _, each := range subscribers {
		each.end()
	}
}

// subscriber is a subscribed queue with one batch worker. The queue has the name of the worker's device.
type subscriber struct {
	*agents.Agent
	t        testing.TB
	worker   *lab.Process
	commands *readings
}

func startSubscriber(s *sensor, a *agents.Agent) *subscriber {
	_, err := a.Subscribe(s.t.Context(), a.Name)
	must(s.t, err)
	commands := &readings{t: s.t}
	worker := a.Edgeraft("queue", "work", "--batch", fmt.Sprint(api.MaxBatch), a.Name, "--", "cat")
	worker.Stdout = commands
	return &subscriber{Agent: a, t: s.t, worker: lab.Start(s.t, worker), commands: commands}
}

// awaitDone waits until so many commands have arrived, and the cluster knows that they are done.
func (s *subscriber) awaitDone(total int) {
	await(s.t, func() error {
		if _, arrived := s.commands.counts(); arrived != total {
			return fmt.Errorf("%d of %d commands have arrived on %s", arrived, total, s.Name)
		}
		all, err := s.Queues(s.t.Context())
		if slices.ContainsFunc(all.Queues, func(q api.Queue) bool { return q.Name == s.Name && q.Bytes > 0 }) {
			return fmt.Errorf("commands are left: %+v", all.Queues)
		}
		return err
	})
}

func (s *subscriber) end() {
	s.worker.Terminate(patience)
	_, err := s.Unsubscribe(s.t.Context(), s.Name)
	must(s.t, err)
}
