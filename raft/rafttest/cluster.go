package rafttest

import (
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// Options are the settings of a Cluster.
type Options struct {
	Seed   uint64
	Voters int // devices that form a cluster from the start
	Blank  int // additional devices that belong to no cluster
	// Expect is the number of blank devices that found a cluster together; 0: they
	// wait to be admitted.
	Expect int
	// Config may change limits and timing. It is called for each start of a node.
	Config func(*raft.Config)
	// SnapshotBytes is the size of applied entries between two snapshots; 0: nodes
	// take none by themselves.
	SnapshotBytes int
	// App creates the state machine of a node at each start; nil: a digest.
	App func(n *Node) App
	// Sleepy nodes wake only when TicksUntilWork requires it, as real devices do.
	// Other nodes wake at every tick.
	Sleepy bool
	// Gathers makes leaders hold back commands at random (Core.Gather).
	Gathers bool
	// Trace is the number of recent events that are kept for the report of a
	// failure.
	Trace int
}

// ClusterID is the ID of the cluster that exists from the start.
var ClusterID = raft.ClusterIDFrom([16]byte{0xed, 0x6e})

// Cluster is a set of nodes with a virtual network and virtual time. It is not
// safe for concurrent use.
type Cluster struct {
	Net   *Network
	Nodes []*Node
	// Tap, if set, is called with each sent message.
	Tap func(raft.Message)

	// successor is a cluster that was recovered from this one; zero for none. Nodes
	// hear of it as soon as they start.
	successor raft.ClusterID

	opts   Options
	clock  *clock
	rng    *Rand
	check  checker
	ops    map[raft.ProposalID]*Op
	open   []*Op
	trace  []string
	events int
	// Number of snapshots taken and restored.
	snapshots, restores int
	failed              *Violation
}

// Violation is a violated invariant, with the events before it.
type Violation struct {
	Seed      uint64
	Invariant string
	What      string
	Time      Time
	Trace     []string // newest last
}

// Error returns the whole report.
func (v *Violation) Error() string {
	return fmt.Sprintf("seed %d, time %.2f ticks: invariant %q: %s\n%s",
		v.Seed, float64(v.Time)/float64(Tick), v.Invariant, v.What, strings.Join(v.Trace, "\n"))
}

// New creates a cluster and starts all nodes.
func New(o Options) *Cluster {
	c := &Cluster{opts: o, clock: &clock{}, rng: NewRand(o.Seed), ops: map[raft.ProposalID]*Op{}}
	c.Net = perfectNetwork(c.rng.Fork())
	c.check.init(c)
	var start raft.Stored
	if o.Voters > 0 {
		conf := &raft.Configuration{}
		for i := range o.Voters {
			conf.Members = append(conf.Members, raft.Member{ID: nodeID(i), Name: fmt.Sprint("n", i), Role: raft.Voter})
		}
		start.State = raft.HardState{Cluster: ClusterID, Term: 1, Commit: 1}
		start.Entries = []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryConfig, Config: conf}}
	}
	for i := range o.Voters + o.Blank {
		n := &Node{Index: i, ID: nodeID(i), cluster: c, rng: c.rng.Fork(), tickLen: Tick}
		n.Disk = &Disk{MinDelay: 1, MaxDelay: Tick / 4, first: 1, cluster: c, node: n, rng: n.rng.Fork()}
		if i < o.Voters {
			n.Disk.state = start.State
			n.Disk.entries.replace(start.Entries)
		}
		c.Nodes = append(c.Nodes, n)
	}
	for _, n := range c.Nodes {
		n.Start()
		if o.Expect > 0 {
			c.planHello(n)
		}
	}
	return c
}

// nodeID returns the ID of node i: a, b, c ... The order of IDs is the order of
// numbers.
func nodeID(i int) raft.NodeID {
	return raft.NodeID(strings.Repeat(string(rune('a'+i)), raft.NodeIDLen))
}

// Now returns the virtual time.
func (c *Cluster) Now() Time { return c.clock.now }

// Events returns the number of processed events.
func (c *Cluster) Events() int { return c.events }

// Failed returns the first violation, nil if there is none.
func (c *Cluster) Failed() *Violation { return c.failed }

// RunFor runs events for this many ticks, or until the first violation.
func (c *Cluster) RunFor(ticks int) {
	deadline := c.clock.now + Time(ticks)*Tick
	for c.failed == nil && c.clock.next(deadline) {
		c.events++
	}
}

// RunUntil runs events until ok returns true, for at most this many ticks. It
// calls ok before every event. The result is false after a timeout or a
// violation.
func (c *Cluster) RunUntil(ticks int, ok func() bool) bool {
	deadline := c.clock.now + Time(ticks)*Tick
	for c.failed == nil && !ok() {
		if !c.clock.next(deadline) {
			return false
		}
		c.events++
	}
	return c.failed == nil
}

// After plans a function call during a later run.
func (c *Cluster) After(ticks int, do func()) { c.clock.after(Time(ticks)*Tick, do) }

// violate records the first violation. The run ends after the current event.
func (c *Cluster) violate(invariant, format string, args ...any) {
	if c.failed == nil {
		c.failed = &Violation{
			Seed: c.opts.Seed, Invariant: invariant, What: fmt.Sprintf(format, args...),
			Time: c.clock.now, Trace: c.trace,
		}
	}
}

func (c *Cluster) tracef(format string, args ...any) {
	if c.opts.Trace == 0 {
		return
	}
	line := fmt.Sprintf("%10.2f  ", float64(c.clock.now)/float64(Tick)) + fmt.Sprintf(format, args...)
	if c.trace = append(c.trace, line); len(c.trace) > c.opts.Trace {
		c.trace = c.trace[1:]
	}
}

// node returns the node with this ID, nil if there is none.
func (c *Cluster) node(id raft.NodeID) *Node {
	if i := int(id[0] - 'a'); i >= 0 && i < len(c.Nodes) && c.Nodes[i].ID == id {
		return c.Nodes[i]
	}
	return nil
}

// send sends a message over the network.
func (c *Cluster) send(from *Node, m raft.Message) {
	to := c.node(m.To)
	if to == nil || to == from {
		c.violate("addresses", "%v sends %T to %q", from, m.Body, m.To)
		return
	}
	c.check.sent(from, m)
	if c.Tap != nil {
		c.Tap(m)
	}
	delays := c.Net.copies(from.Index, to.Index)
	if c.opts.Trace > 0 {
		c.tracef("%v -> %v  %s%s", from, to, describe(m), [...]string{" LOST", "", " TWICE"}[min(len(delays), 2)])
	}
	for _, d := range delays {
		m := c.damage(m)
		c.clock.after(d, func() { c.deliver(to, m) })
	}
}

// damage changes a byte in some pieces of snapshots, with the probability of the
// network. Messages of real devices are protected. But a snapshot may have been
// damaged before, when it was read from a disk.
func (c *Cluster) damage(m raft.Message) raft.Message {
	b, ok := m.Body.(raft.SnapshotRequest)
	if !ok || len(b.Data) == 0 || !c.Net.rng.Chance(c.Net.Damage) {
		return m
	}
	b.Data = append([]byte(nil), b.Data...)
	b.Data[c.Net.rng.Intn(len(b.Data))]++
	m.Body = b
	return m
}

// step passes a message to the Core of its receiver.
func (c *Cluster) step(core *raft.Core, m raft.Message) error {
	c.check.times.heard[contact{m.To, m.From}] = c.clock.now
	return core.Step(m)
}

func (c *Cluster) deliver(to *Node, m raft.Message) {
	if to.moved != nil {
		to.moved.cluster.deliverForeign(to.moved, m)
		return
	}
	if to.core == nil {
		return
	}
	c.check.delivered(m)
	if c.joining(to, m) {
		return
	}
	what := ""
	if c.opts.Trace > 0 {
		what = fmt.Sprintf("gets %s from %v", describe(m), c.node(m.From))
	}
	c.input(to, what, func(core *raft.Core) {
		if err := c.step(core, m); err != nil {
			c.tracef("%v refuses it: %v", to, err)
		}
	})
}
