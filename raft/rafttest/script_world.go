package rafttest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// world is a Cluster that is controlled only by commands. A command passes ticks
// to a node, delivers messages, or makes saves durable. Until then, messages
// wait in their link, and saves wait on their disk. The invariants of the
// Cluster are checked as usual.
type world struct {
	*Cluster
	links map[link][]raft.Message // messages that wait in each link
	held  map[link]bool           // run delivers no messages on these links
	cuts  map[link]bool           // messages on these links are lost
	stuck map[int]bool            // run does not wait for these disks
	kept  map[string]raft.Message // messages that were put aside; each may be delivered several times

	proposed map[string]*Op // by command text
	asked    map[string]*ReadOp

	out     []string
	loud    loudness
	sent    []string // messages sent in the current event
	refused error    // refusal in the current event
}

// loudness is the amount of output.
type loudness int

const (
	silent loudness = iota // only answers to clients
	brief                  // also changes of the nodes
	full                   // also saves and messages
)

// scriptTimeout is the election timeout of each node in ticks. It is the longest
// possible, so that all nodes can forget their leader before one of them
// campaigns.
const scriptTimeout = 2*ElectionTicks - 1

// build creates the cluster of a script. All random choices are fixed.
func (w *world) build(voters, blank, expect int, config func(*raft.Config)) {
	w.Cluster = New(Options{Seed: 1, Voters: voters, Blank: blank, Config: func(cfg *raft.Config) {
		cfg.Random = func(n int) int { return n - 1 }
		if expect > 0 { // blank devices announce themselves only by the command hear
			cfg.Founding = raft.FoundingConfig{Expect: expect, Name: nodeName(cfg.ID), MaxVoters: 5}
		}
		config(cfg)
	}})
	w.opts.Expect = expect
	// The network loses all messages, because they wait in the links instead.
	w.Net.Loss = 1000
	w.Tap = w.carry
	w.links, w.held, w.cuts = map[link][]raft.Message{}, map[link]bool{}, map[link]bool{}
	w.stuck, w.kept = map[int]bool{}, map[string]raft.Message{}
	w.proposed, w.asked = map[string]*Op{}, map[string]*ReadOp{}
	w.loud = full
}

// carry puts a sent message into its link.
func (w *world) carry(m raft.Message) {
	l := link{w.node(m.From).Index, w.node(m.To).Index}
	line := fmt.Sprintf("%v %s", l, tellMessage(m))
	if w.cuts[l] {
		line += ", lost"
	} else {
		w.links[l] = append(w.links[l], m)
	}
	w.sent = append(w.sent, line)
}

func (l link) String() string { return fmt.Sprintf("n%d>n%d", l.from, l.to) }

// event runs one input of n, and prints its effects.
func (w *world) event(n *Node, input func()) {
	w.sent, w.refused = nil, nil
	before := w.picture(n)
	input()
	w.tell(n, before)
}

// hand delivers a message.
func (w *world) hand(m raft.Message) {
	to := w.node(m.To)
	if to.core == nil {
		w.say(full, "%v is down", to)
		return
	}
	w.event(to, func() {
		w.check.delivered(m)
		if w.joining(to, m) {
			return
		}
		w.input(to, "gets "+describe(m), func(core *raft.Core) { w.refused = w.step(core, m) })
	})
}

// take removes a message from a link.
func (w *world) take(l link, i int) raft.Message {
	q := w.links[l]
	m := q[i]
	w.links[l] = append(q[:i:i], q[i+1:]...)
	return m
}

// persist makes the first k saves durable without a report to the node.
func (w *world) persist(n *Node, k int) {
	d := n.Disk
	first := d.queue[k-1].First
	d.write(k)
	d.first = max(d.first, first) // a real disk may keep more entries; scripts have no random choices
}

// sync makes the first k saves durable and reports it to the node.
func (w *world) sync(n *Node, k int) {
	seq := n.Disk.queue[k-1].Seq
	w.persist(n, k)
	w.say(full, "%v save %d is durable", n, seq)
	w.event(n, func() { w.input(n, "hears of its disk", func(core *raft.Core) { core.Saved(seq) }) })
}

// crash stops a node after its disk has written only the first k pending saves.
func (w *world) crash(n *Node, k int) {
	if k > 0 {
		w.persist(n, k)
	}
	lost := len(n.Disk.queue)
	n.Disk.queue = nil
	before := w.picture(n)
	n.Crash()
	w.clients(n, before)
	if lost > 0 {
		w.say(brief, "%v crashes, and loses %d of its saves", n, lost)
	} else {
		w.say(brief, "%v crashes", n)
	}
}

func (w *world) start(n *Node) {
	w.say(brief, "%v starts; %s", n, w.disk(n))
	w.sent = nil
	n.Start()
	for _, line := range w.sent {
		w.say(full, "%s", line)
	}
}

// tick passes one tick to a node.
func (w *world) tick(n *Node) {
	w.event(n, func() { w.input(n, "", func(core *raft.Core) { core.Tick() }) })
}

// timeout passes ticks to a node until it starts or ends a campaign.
func (w *world) timeout(n *Node) error {
	for range scriptTimeout + 1 {
		role := n.core.Role()
		if w.tick(n); role != n.core.Role() || len(w.sent) > 0 && n.core.Leader() == "" {
			return nil
		}
	}
	return fmt.Errorf("%v does nothing for %d ticks", n, scriptTimeout)
}

// maxRun limits the rounds of one run.
const maxRun = 20000

var errEndless = errors.New("the messages never end")

// run delivers all messages and saves until there are none. The order is fixed:
// for each node, first its disk, then one message of each of its links.
func (w *world) run() error {
	return w.runOnly(func(*Node) bool { return true }, func(raft.Message) bool { return true })
}

// runOnly is run for some disks and some messages.
func (w *world) runOnly(disk func(*Node) bool, message func(raft.Message) bool) error {
	for range maxRun {
		busy := false
		for _, n := range w.Nodes {
			if n.core != nil && len(n.Disk.queue) > 0 && !w.stuck[n.Index] && disk(n) {
				w.sync(n, len(n.Disk.queue))
				busy = true
			}
			for i := range w.Nodes {
				l := link{n.Index, i}
				if k := slices.IndexFunc(w.links[l], message); k >= 0 && !w.held[l] {
					w.hand(w.take(l, k))
					busy = true
				}
			}
		}
		if !busy {
			return nil
		}
	}
	return errEndless
}

// elect makes a node the leader, with the votes of the nodes that it can reach.
// It delivers only pre-votes and votes. The first messages and the first save of
// the new leader wait.
func (w *world) elect(n *Node) error {
	for _, o := range w.Nodes {
		if o == n || o.core == nil || o.core.Role() == raft.Leader || o.core.Leader() == "" || w.cuts[link{n.Index, o.Index}] {
			continue
		}
		for range silence {
			w.tick(o)
		}
	}
	leads := func(o *Node) bool { return o == n && n.core.Role() == raft.Leader }
	// The first attempts may only show the node the current term.
	for range electionAttempts {
		if err := w.timeout(n); err != nil {
			return err
		}
		err := w.runOnly(func(o *Node) bool { return !leads(o) }, func(m raft.Message) bool { return strings.Contains(kindOf(m), "vote") })
		if err != nil || leads(n) {
			return err
		}
	}
	return fmt.Errorf("%v is a %v, and should lead", n, n.core.Role())
}

const electionAttempts = 3

// silence is the number of ticks without a message of the leader after which a
// node votes for another one, but does not campaign yet.
const silence = ElectionTicks - 1
