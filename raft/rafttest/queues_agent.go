package rafttest

import (
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
)

// queueAgent is what an agent keeps in memory for queues. A restart loses it.
type queueAgent struct {
	witness   *queue.Witness
	clocks    *stamp.Book
	proposing bool
}

// clockOf takes each restart of an agent for a reboot.
func clockOf(n *Node) stamp.Clock { return stamp.Clock(uint64(n.Index+1)<<32 + n.boot) }

func queueAgentOf(n *Node) *queueAgent {
	d := locksOf(n)
	if d.queueAgent == nil {
		d.queueAgent = &queueAgent{witness: queue.NewWitness(d.queues), clocks: stamp.NewBook(clockOf(n))}
	}
	return d.queueAgent
}

func (w *queueWorld) runs(n *Node) bool { return n.core != nil && n.paused <= w.clock.now }

// tend proposes what the agent of a device does without a call.
func (w *queueWorld) tend(n *Node) {
	w.After(1+w.rng.Intn(3), func() { w.tend(n) })
	if !w.runs(n) {
		return
	}
	agent := queueAgentOf(n)
	queues := locksOf(n).queues
	for _, c := range queues.Clocks() {
		w.askForClock(n, c)
	}
	commands, _, _ := agent.witness.Reports(n.core.ClusterTime())
	if overdue, _ := queues.Overdue(n.core.ClusterTime()); n.core.Role() == raft.Leader {
		commands = append(commands, overdue...)
	}
	if len(commands) > 0 && !agent.proposing {
		agent.proposing = true
		w.change(n, "", commands[0], func(*queue.Result) { agent.proposing = false })
	}
}

// askForClock sometimes asks any device. Its answer may be under way for long.
func (w *queueWorld) askForClock(n *Node, c stamp.Clock) {
	peer := w.Nodes[w.rng.Intn(len(w.Nodes))]
	if !w.runs(peer) || !w.rng.Chance(200) {
		return
	}
	book := queueAgentOf(n).clocks
	asked := n.now()
	answer := queueAgentOf(peer).clocks.Answer(c, peer.now())
	w.After(1+w.rng.Intn(20), func() { book.Learn(answer, asked) })
}
