package rafttest

import (
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// Timing of the Cores, in ticks, unless Options.Config says otherwise.
const (
	ElectionTicks  = 10
	HeartbeatTicks = 2
	StallTicks     = 60
)

// Node is one device: a Core, its disk, its clock and its App.
type Node struct {
	Index int
	ID    raft.NodeID
	Disk  *Disk
	// Applied has the entries that the App has applied since the last start.
	Applied []raft.Entry

	cluster *Cluster
	rng     *Rand
	gone    bool       // the device never returns
	moved   *Node      // the same device in a cluster that was recovered from this one
	core    *raft.Core // nil while the node is down
	boot    uint64
	log     history // the Core's log

	tickLen Time      // of this node's clock
	ticked  Time      // time of the last tick that was passed on
	zero    raft.Time // the node's clock at virtual time 0
	planned int       // planned length of the current sleep, in ticks
	quiet   int       // remaining ticks without work, as the Core announced
	plan    int       // distinguishes outdated wake-ups
	paused  Time      // the node processes no input before this time

	gathering *raft.Core // the Core that gathers until a planned release, or nil

	app     App             // nil: a digest of the applied entries
	due     raft.ProposalID // current command for due changes, 0 for none
	dueNext raft.Time       // earliest time of the next one, on the node's clock
	// revocations has the terms of the Lessor's commands under way.
	revocations map[raft.ProposalID]raft.Term

	reads         []*ReadOp
	served        []*ReadOp  // answered; their index may not be applied yet
	sinceSnapshot int        // bytes applied since the last snapshot
	restored      raft.Index // newest snapshot since the start that replaced entries that were not durable
	heartbeat     int        // Config.HeartbeatTicks
	unsavedBytes  int        // Config.MaxUnsavedBytes
	base          raft.Index // base of the log after the previous event

	commit raft.Index          // after the previous event
	config *raft.Configuration // after the previous event
}

func (n *Node) String() string { return fmt.Sprint("n", n.Index) }

// Core returns the Core, or nil while the node is down. Inputs must go through
// the Cluster. Otherwise their effects are not processed until the next input.
func (n *Node) Core() *raft.Core { return n.core }

// Up reports whether the node runs.
func (n *Node) Up() bool { return n.core != nil }

// Status returns the Core's status, or the zero Status while the node is down.
func (n *Node) Status() raft.Status {
	if n.core == nil {
		return raft.Status{}
	}
	return n.core.Status()
}

// Start starts the node with the content of its disk.
func (n *Node) Start() {
	if n.core != nil || n.gone {
		return
	}
	c := n.cluster
	n.boot++
	boot := n.rng.Fork()
	n.zero = raft.Time(boot.Intn(1 << 20)) // after a start, the clock may show any time
	cfg := raft.Config{
		ID: n.ID, ElectionTicks: ElectionTicks, HeartbeatTicks: HeartbeatTicks, StallTicks: StallTicks,
		Random: boot.Intn, Boot: n.boot, Now: n.now(), AcceptRead: n.acceptRead, ProposalBase: mix(uint64(n.Index+1)<<32 | n.boot),
	}
	if c.opts.Expect > 0 {
		cfg.Founding = raft.FoundingConfig{Expect: c.opts.Expect, Name: n.String(), MaxVoters: 5}
	}
	if c.opts.Config != nil {
		c.opts.Config(&cfg)
	}
	n.heartbeat = cfg.HeartbeatTicks
	cfg.Holdover = raft.Time(Time(cfg.ElectionTicks) * Tick) // as in raft/server
	c.check.times.holdover = max(c.check.times.holdover, Time(cfg.Holdover))
	if n.unsavedBytes = cfg.MaxUnsavedBytes; n.unsavedBytes == 0 {
		n.unsavedBytes = raft.DefaultMaxUnsavedBytes
	}
	stored := n.Disk.stored()
	n.Disk.last = n.Disk.entries.last()
	core, err := raft.New(cfg, stored)
	if err != nil {
		c.violate("restart", "%v: %v", n, err)
		return
	}
	core.HearOf(c.successor)
	n.core, n.Applied, n.commit, n.config, n.quiet = core, nil, 0, nil, 0
	n.sinceSnapshot, n.restored, n.base = 0, 0, 0
	n.due, n.dueNext, n.revocations = 0, 0, nil
	if c.opts.App != nil {
		n.app = c.opts.App(n)
	}
	n.log = history{}
	n.log.replace(n.Disk.entries.entries)
	if stored.Snapshot != nil {
		n.restored = stored.Snapshot.Index // the log starts at or below the snapshot
	}
	n.ticked, n.planned, n.paused = c.clock.now, 1, 0
	c.tracef("%v starts (boot %d) with term %d, vote %q, snapshot at %d, entries %d to %d", n, n.boot, stored.State.Term, stored.State.Vote, n.restored, n.Disk.first, n.Disk.last)
	c.settle(n)
	if n.Disk.full {
		n.Disk.tellShort(true)
	}
}

// Crash stops the node at once. Pending writes are lost.
func (n *Node) Crash() {
	if n.core == nil {
		return
	}
	n.core = nil
	n.plan++
	n.Disk.crash()
	for _, r := range n.reads {
		r.Lost = true
	}
	n.reads, n.served = nil, nil
	n.cluster.lose(n)
	n.cluster.tracef("%v crashes; its disk holds term %d, vote %q, %d entries", n, n.Disk.state.Term, n.Disk.state.Vote, n.Disk.entries.last())
}

// Pause stops the processing of inputs for a while, like a suspended process or
// one without processor time. The disk continues.
func (n *Node) Pause(ticks int) { n.paused = n.cluster.clock.now + Time(ticks)*Tick }

// SetClock sets the length of the node's ticks, in thousandths of a nominal
// tick.
func (n *Node) SetClock(permille int) {
	n.tickLen = Tick * Time(permille) / 1000
	n.cluster.check.times.fastest = min(n.cluster.check.times.fastest, n.tickLen)
}

// now returns the time of the node's own clock.
func (n *Node) now() raft.Time {
	return n.zero + raft.Time(n.cluster.clock.now*Tick/n.tickLen)
}

// input passes one input to the Core of n, and does the resulting work.
func (c *Cluster) input(n *Node, what string, do func(*raft.Core)) {
	if n.core == nil {
		return
	}
	if n.paused > c.clock.now {
		boot := n.boot
		c.clock.at(n.paused, func() {
			if n.boot == boot {
				c.input(n, what, do)
			}
		})
		return
	}
	defer c.recoverPanic(n)
	c.passTime(n)
	if what != "" {
		c.tracef("%v %s", n, what)
	}
	n.quiet = 0 // an input may change the planned work
	do(n.core)
	c.settle(n)
}

// recoverPanic records a panic of the Core as a violation.
func (c *Cluster) recoverPanic(n *Node) {
	if r := recover(); r != nil {
		c.violate("no panics", "%v: %v", n, r)
	}
}

// passTime passes the elapsed ticks to the Core. After a time in which the node
// did not run, most ticks are skipped, as on a real device.
func (c *Cluster) passTime(n *Node) {
	n.core.SetNow(n.now())
	ticks := int((c.clock.now - n.ticked) / n.tickLen)
	if most := n.planned + HeartbeatTicks; ticks > most {
		ticks = most
		n.ticked = c.clock.now
	} else {
		n.ticked += Time(ticks) * n.tickLen
	}
	if ticks > 0 && n.core.Role() == raft.Leader {
		// The ticks see the present voters, which the input after them may change.
		c.check.noteQuorum(n, n.core.Status())
	}
	for range ticks {
		role := n.core.Role()
		n.core.Tick()
		if n.quiet--; n.quiet <= 0 {
			continue
		}
		rd := n.core.Ready()
		if !rd.Empty() || role != n.core.Role() {
			c.violate("sleep", "%v (%v) had work %d ticks before TicksUntilWork said: %+v", n, role, n.quiet, rd)
		}
	}
}

// wake runs at the planned wake-up of a node.
func (c *Cluster) wake(n *Node) {
	if n.core == nil {
		return
	}
	if n.paused > c.clock.now {
		plan := n.plan
		c.clock.at(n.paused, func() {
			if plan == n.plan {
				c.wake(n)
			}
		})
		return
	}
	defer c.recoverPanic(n)
	c.passTime(n)
	c.settle(n)
}

// maxReady limits the calls of Ready after one input.
const maxReady = 1000

// settle does all pending work of the Core, checks the invariants, and plans the
// next wake-up.
func (c *Cluster) settle(n *Node) {
	n.core.TrimFullLog()
	for rounds := 0; ; rounds++ {
		rd := n.core.Ready()
		if rd.Empty() {
			break
		}
		if rounds >= maxReady {
			c.violate("rest", "%v still wants something after %d calls of Ready: %+v", n, rounds, rd)
			return
		}
		c.carryOut(n, rd)
		// Snapshots may also be taken while further committed entries wait to be
		// applied.
		limit := c.opts.SnapshotBytes
		if n.core.Short() && (limit == 0 || limit > n.unsavedBytes/2) {
			limit = n.unsavedBytes / 2 // the driver does the same; otherwise the Core would accept no more entries
		}
		if limit > 0 && n.sinceSnapshot >= limit {
			c.check.node(n)
			c.takeSnapshot(n)
		}
	}
	proposed, due := c.proposeDue(n)
	if c.proposeRevocation(n) || proposed {
		n.quiet = 0
		c.settle(n)
		return
	}
	c.gather(n)
	c.check.node(n)
	c.check.time(n)
	c.serveReads(n)
	ticks := n.core.TicksUntilWork()
	if ticks < 1 {
		c.violate("sleep", "%v: TicksUntilWork is %d", n, ticks)
	}
	if n.quiet <= 0 {
		n.quiet = ticks
	}
	if due > 0 {
		ticks = min(ticks, due)
	}
	if !c.opts.Sleepy {
		ticks = 1
	}
	n.planned = ticks
	n.plan++
	plan := n.plan
	c.clock.at(n.ticked+Time(ticks)*n.tickLen, func() {
		if plan == n.plan {
			c.wake(n)
		}
	})
}

func (c *Cluster) carryOut(n *Node, rd raft.Ready) {
	if rd.Save != nil {
		c.check.saving(n, *rd.Save)
		n.Disk.submit(*rd.Save)
	}
	for _, m := range rd.Messages {
		c.send(n, m)
	}
	c.restore(n, rd.Restore)
	for _, e := range rd.Committed {
		c.apply(n, e)
	}
	for _, r := range rd.Reads {
		c.finishReads(n, r)
	}
	for _, f := range rd.Failed {
		c.fail(n, f)
	}
}
