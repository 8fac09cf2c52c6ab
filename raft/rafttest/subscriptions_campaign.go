package rafttest

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// subscriptionsSeed gives runs with subscriptions their own random stream.
const subscriptionsSeed = 0x5ab5c

// subscriptionWorld is a cluster with producers of commands, and with subscribers that come and go.
type subscriptionWorld struct {
	*queueWorld
	subscribers []*subscriber
	// effects has what each proposal means for the subscribers, by the data of its entry.
	effects  map[string]effect
	commands int // the number of the last one
	seen     SubscriptionStats
}

// effect tells the judge of the entry that has applied a proposal, and of its result.
type effect func(raft.Index, queue.Result)

// SubscriptionStats has the statistics of a run with subscriptions.
type SubscriptionStats struct {
	Committed, Refused int // commands
	Delivered, Again   int // commands that reached a subscriber for the first time, and once more
	Batches, Failures  int // attempts at several commands; attempts that failed
	Left, Returned     int // subscriptions that ended, and that began, with undone commands in their queue
	Overtaken          int // reports on commands that had been handed out again
}

func (s *SubscriptionStats) add(o SubscriptionStats) {
	s.Committed += o.Committed
	s.Refused += o.Refused
	s.Delivered += o.Delivered
	s.Again += o.Again
	s.Batches += o.Batches
	s.Failures += o.Failures
	s.Left += o.Left
	s.Returned += o.Returned
	s.Overtaken += o.Overtaken
}

// RunSubscriptions runs one seed of a cluster with three subscribers (package app/queue). In the first phase there are
// random faults, subscriptions begin, end and fill up, commands fail, and workers stall and die. In the second phase
// there are no faults. Each subscriber must then finish its commands, and the producers must find room again.
func RunSubscriptions(seed uint64, trace int) (SubscriptionStats, *Violation) {
	rng := NewRand(seed ^ subscriptionsSeed)
	p := lockProfile(rng)
	// A queue may have a hundredth of this room (fair.JobBytes), which is about 10 to 30 commands.
	room := (200 + rng.Intn(300)) << 10
	p.reserved = kv.MaxStateBytes - queue.ReservedBytes - room
	w := &subscriptionWorld{queueWorld: newQueueWorld(seed, trace, p), effects: map[string]effect{}}
	w.judgeEntry = w.judgeProposal
	for _, n := range w.Nodes {
		n.SetClock(900 + w.rng.Intn(201))
		w.tend(n)
	}
	w.addSubscriber("quick", 0)
	w.addSubscriber("usual", 500)
	w.addSubscriber("slow", 850)
	w.raise(lock.LevelSubscriptions, func(raft.Index) {
		w.planCommands()
		for _, s := range w.subscribers {
			w.planSubscription(s, queue.Subscribe, 1+w.rng.Intn(30))
			w.planImpatience(s)
		}
	})
	w.planFaults()
	w.RunFor(2 * faultyTicks)
	w.recover()
	w.RunFor(lateTicks)
	w.replaceOutsiders()
	w.drain()
	w.acceptsCommandsAgain()
	w.seen.Overtaken = w.counts.Overtaken
	return w.seen, w.Failed()
}

func (w *subscriptionWorld) anyNode() *Node { return w.Nodes[w.rng.Intn(len(w.Nodes))] }

// addSubscriber starts one or two workers. They also run while their queue is not subscribed.
func (w *subscriptionWorld) addSubscriber(name string, lingers int) {
	s := &subscriber{w: w, queue: name, places: map[string]int{}}
	w.subscribers = append(w.subscribers, s)
	for range 1 + w.rng.Intn(2) {
		w.addWorker(workerSetup{n: w.anyNode(), queue: name, judge: s, lingers: lingers, single: w.rng.Chance(300), heedsLease: true})
	}
}

// propose repeats a proposal under one idempotency key on any device, until it has an answer.
func (w *subscriptionWorld) propose(data []byte, judge effect, then func(queue.Result)) {
	proposal := w.encoded(envelope.Command(fmt.Sprint("proposal ", len(w.effects)), 0, data))
	w.effects[string(proposal)] = judge
	var try func()
	try = func() {
		w.callWith(w.rng, w.anyNode(), proposal, func(r *envelope.Result) {
			if r == nil {
				try()
				return
			}
			then(resultOf(r))
		})
	}
	try()
}

// resultOf also covers commands that are committed, whose result is empty.
func resultOf(r *envelope.Result) queue.Result {
	if len(r.Data) == 0 {
		return queue.Result{}
	}
	return queue.ParseResult(r.Data)
}

func (w *subscriptionWorld) planCommands() {
	w.After(1+w.rng.Intn(40), func() {
		if !w.ending {
			w.proposeCommands(func(queue.Result) {})
			w.planCommands()
		}
	})
}

// proposeCommands proposes one command, or a batch.
func (w *subscriptionWorld) proposeCommands(then func(queue.Result)) {
	var commands [][]byte
	for len(commands) == 0 || (len(commands) < 5 && w.rng.Chance(500)) {
		w.commands++
		commands = append(commands, fmt.Append(nil, w.commands))
	}
	data := kv.Batch(commands)
	if len(commands) == 1 {
		data = kv.Command(commands[0])
	}
	w.propose(data, func(index raft.Index, r queue.Result) { w.judgeCommands(commands, index, r) }, then)
}

// planSubscription subscribes or unsubscribes a queue after some ticks, and goes on with such changes. Some of them
// repeat the last one.
func (w *subscriptionWorld) planSubscription(s *subscriber, kind queue.Kind, ticks int) {
	w.After(ticks, func() {
		if w.ending {
			return
		}
		data := w.encoded(queue.Command{Kind: kind, Queue: s.queue}.Encode())
		w.propose(data, func(_ raft.Index, r queue.Result) { s.judgeChange(kind, r) }, func(queue.Result) {
			if wantsEnd := kind == queue.Subscribe; wantsEnd != w.rng.Chance(200) {
				w.planSubscription(s, queue.Unsubscribe, 1+w.rng.Intn(faultyTicks))
			} else {
				w.planSubscription(s, queue.Subscribe, 1+w.rng.Intn(faultyTicks/5))
			}
		})
	})
}

// planImpatience lets a person end the pause of a command that has failed, which could last for the rest of the run.
func (w *subscriptionWorld) planImpatience(s *subscriber) {
	w.After(20+w.rng.Intn(200), func() {
		w.retry(queue.Command{Queue: s.queue, State: queue.Failed})
		w.planImpatience(s)
	})
}

// replaceOutsiders starts a worker on the leader for each one on a device without a vote, which may be no member.
func (w *subscriptionWorld) replaceOutsiders() {
	if !w.RunUntil(drainTicks, func() bool { return w.Leader() != nil }) {
		return // drain reports that
	}
	lead := w.Leader()
	for _, p := range w.workers {
		if !lead.Status().Config.IsVoter(p.n.ID) {
			setup := p.workerSetup
			setup.n = lead
			w.addWorker(setup)
		}
	}
}

// drain waits until the subscribers have done all their commands, and the cluster has no others for them.
func (w *subscriptionWorld) drain() {
	var left []queue.Summary
	isDrained := func() bool {
		lead := w.Leader()
		if lead == nil || slices.ContainsFunc(w.subscribers, (*subscriber).isBehind) {
			return false
		}
		left = locksOf(lead).queues.Summaries()
		return !slices.ContainsFunc(left, func(q queue.Summary) bool { return q.Bytes > 0 })
	}
	if !w.RunUntil(drainTicks, isDrained) {
		w.violate("a subscriber gets every command", "the subscribers are at %v, and the queues are %+v", w.subscribers, left)
	}
}

// acceptsCommandsAgain also shows a gap at the end of the deliveries, because a command follows it.
func (w *subscriptionWorld) acceptsCommandsAgain() {
	accepted := false
	w.proposeCommands(func(r queue.Result) { accepted = r.Outcome == queue.OK })
	if !w.RunUntil(drainTicks, func() bool { return accepted }) {
		w.violate("empty subscriptions have room", "the subscribers are at %v, and no command is accepted", w.subscribers)
	}
	w.drain()
}
