package raft

import (
	"cmp"
	"errors"
	"fmt"
	"math"
)

// Config has the settings of a Core. Limits that are 0 get the defaults below.
type Config struct {
	ID NodeID
	// ElectionTicks is the election timeout. A leader steps down if it hears no
	// majority for this time. A follower gives up a silent leader after half of
	// this time to the whole time, depending on the network. After a report that
	// the leader is gone, it asks the leader and waits for an answer for a much
	// shorter time (leaderloss.go). Without a leader, a
	// follower campaigns after a random time in [ElectionTicks, 2×).
	ElectionTicks int
	// HeartbeatTicks is the interval between heartbeats. It must be well below
	// ElectionTicks.
	HeartbeatTicks int
	// RollCallTicks is the time in which a member answers a leader. Set it if heartbeats are much rarer than
	// that: a change of the voters and a transfer then ask who is there, and an answer that is overdue is asked
	// for. With 0 they rely on the heartbeats.
	RollCallTicks int
	// StallTicks is the time after which a leader with uncommitted entries steps
	// down if it commits nothing, or if its disk has no room for entries. Otherwise
	// its heartbeats would keep a useless leader in office for ever. Progress of a
	// snapshot transfer to a voter counts like a commit. A leader stays while every
	// quorum of the voters that it hears has a stalled disk (stall.go).
	StallTicks int
	// Random returns a number in [0, n). It is the only source of randomness.
	Random func(n int) int
	// Boot counts the starts of this device. It only increases (see Forward). If it
	// repeats, the leader takes new proposals for copies of old ones, and a late
	// answer can end the wrong read. Package server has a substitute for 0.
	Boot uint64
	// ProposalBase is the base of this device's proposal IDs: the count of
	// proposals is added to it. No two devices and no two boots may use the same
	// IDs. 0: a hash of ID, Boot and numbers from Random.
	ProposalBase uint64
	// Now is the time of the device's monotonic clock when New is called. See
	// SetNow.
	Now Time
	// Holdover is the time for which cluster time goes on after the last sign of a
	// quorum. It should be the election timeout, so that a failover counts in full
	// and an outage does not. 0: cluster time never stops.
	Holdover Time
	// AcceptRead decides whether a leader accepts a read of another member, at the
	// time of SetNow. A refused read gets no answer, and the member asks again.
	// nil: all reads are accepted.
	AcceptRead func(from NodeID, now Time) bool
	// AcceptSnapshot decides whether the data of a leader's snapshot may replace the
	// log. nil: all may.
	AcceptSnapshot func(data []byte) bool
	// Founding has the settings for founding a cluster together with other devices.
	Founding FoundingConfig

	MaxCommandBytes  int // of one proposal
	MaxProposals     int // uncommitted proposals of this device
	MaxProposalBytes int // of the same proposals, in bytes
	MaxAppendBytes   int // entries in one AppendRequest
	MaxInflight      int // AppendRequests with entries that a follower has not answered
	MaxInflightBytes int // of their entries, or of pieces of a snapshot, in bytes; one request is always allowed
	MaxUnsavedBytes  int // entries that storage has received, but not yet reported durable
	MaxPendingBytes  int // uncommitted entries of a leader
	MaxLogBytes      int // entries in memory; a leader adds the size of a snapshot while a member catches up
	MaxApplyBytes    int // entries in one Ready
	MaxPendingReads  int // reads that a leader confirms for other members at a time
	MaxForwardWindow int // proposals that a device may forward ahead of the oldest open one
	MaxSnapshotBytes int // of the App's state
	MaxSnapshotRate  int // bytes of snapshots that a leader sends in a tick; 0: as many as the link carries
	MaxTrailBytes    int // entries kept below a snapshot, for members that are slightly behind
}

// The defaults for the limits in Config.
const (
	DefaultMaxCommandBytes  = 64 << 10
	DefaultMaxProposals     = 1024
	DefaultMaxProposalBytes = 4 << 20
	DefaultMaxAppendBytes   = 16 << 10
	DefaultMaxInflight      = 16
	DefaultMaxInflightBytes = 256 << 10
	DefaultMaxUnsavedBytes  = 4 << 20
	DefaultMaxPendingBytes  = 4 << 20
	DefaultMaxLogBytes      = 64 << 20
	DefaultMaxApplyBytes    = 256 << 10
	DefaultMaxPendingReads  = 256
	DefaultMaxForwardWindow = 4096
	DefaultMaxSnapshotBytes = 64 << 20
	DefaultMaxTrailBytes    = 1 << 20
	DefaultMaxVoters        = 5
)

func orDefault(v *int, d int) {
	if *v <= 0 {
		*v = d
	}
}

func (cfg *Config) complete() error {
	switch {
	case !cfg.ID.Valid():
		return fmt.Errorf("raft: %q is no node ID", cfg.ID)
	case cfg.HeartbeatTicks < 1 || cfg.ElectionTicks < 2*cfg.HeartbeatTicks:
		return errors.New("raft: the election timeout must be at least twice the heartbeat interval, which must be at least one tick")
	case cfg.Random == nil:
		return errors.New("raft: a source of chance is needed")
	case cfg.Founding.Expect != 0 && (cfg.Founding.Expect < 2 || cfg.Founding.Expect > MaxExpect):
		return fmt.Errorf("raft: %d devices cannot found a cluster together; 2 to %d can", cfg.Founding.Expect, MaxExpect)
	}
	if cfg.ProposalBase == 0 {
		cfg.ProposalBase = cfg.defaultProposalBase()
	}
	orDefault(&cfg.Founding.MaxVoters, DefaultMaxVoters)
	orDefault(&cfg.StallTicks, 6*cfg.ElectionTicks)
	orDefault(&cfg.MaxCommandBytes, DefaultMaxCommandBytes)
	orDefault(&cfg.MaxProposals, DefaultMaxProposals)
	orDefault(&cfg.MaxProposalBytes, DefaultMaxProposalBytes)
	orDefault(&cfg.MaxAppendBytes, DefaultMaxAppendBytes)
	orDefault(&cfg.MaxInflight, DefaultMaxInflight)
	orDefault(&cfg.MaxInflightBytes, DefaultMaxInflightBytes)
	orDefault(&cfg.MaxUnsavedBytes, DefaultMaxUnsavedBytes)
	orDefault(&cfg.MaxPendingBytes, DefaultMaxPendingBytes)
	orDefault(&cfg.MaxLogBytes, DefaultMaxLogBytes)
	orDefault(&cfg.MaxApplyBytes, DefaultMaxApplyBytes)
	orDefault(&cfg.MaxPendingReads, DefaultMaxPendingReads)
	orDefault(&cfg.MaxForwardWindow, DefaultMaxForwardWindow)
	orDefault(&cfg.MaxSnapshotBytes, DefaultMaxSnapshotBytes)
	orDefault(&cfg.MaxSnapshotRate, math.MaxInt)
	orDefault(&cfg.MaxTrailBytes, DefaultMaxTrailBytes)
	return nil
}

// Core is the Raft state of one device. It is not safe for concurrent use.
type Core struct {
	cfg  Config
	hard HardState
	log  memLog
	// clock is this device's estimate of cluster time.
	clock clusterClock
	// confs has the configurations in the log. The newest one is in force.
	confs confHistory
	// joined: an earlier configuration in force had this device as a member. After
	// a start from a snapshot it is also true, because the earlier configurations
	// are unknown.
	joined bool

	role   Role
	leader NodeID // of this term, "" if unknown

	commit  Index
	applied Index // last entry that Ready returned for the App
	// verified is the last entry that is known to agree with the log of this term's
	// leader.
	verified Index
	// diverged is an index at which the cluster has committed another entry than this device, or 0. It outlasts the
	// term, and ends when a leader confirms the entry or replaces the log by a snapshot.
	diverged Index
	// leaderCommit is the last commit index from this term's leader.
	leaderCommit Index
	lag          lag

	elapsed int // ticks since the last message of the leader, a granted vote, or the start of the campaign
	lostAt  int // ticks after which a silent leader counts as lost
	timeout int // ticks after which to campaign
	watch   leaderWatch
	led     leaderTimes
	votes   map[NodeID]bool // answers of voters to a campaign
	// preVotes and timedOutElections count the pre-votes and the elections without
	// a winner since the last leader was known.
	preVotes, timedOutElections int
	// removedAt is the commit index of a member that reported the removal of this
	// device, 0 for none. It applies while the commit index of this device is
	// lower.
	removedAt Index
	// fence is set when this device's cluster was recovered without it. After a
	// start, the device counts as cut off until it hears a leader.
	fence fence
	// handedOver: the leader requested the next campaign (§3.10).
	handedOver bool
	lead       leaderState // only on a leader

	snap     *Snapshot        // newest snapshot, nil for none
	restore  *Snapshot        // snapshot for the App, returned by the next Ready
	incoming *SnapshotRequest // all pieces so far of the snapshot that the leader sends, nil for none
	refused  SnapshotRequest  // Index and Sum of the last snapshot that AcceptSnapshot refused

	store     storage
	proposals proposals
	reads     localReads
	founding  founding
	out       []Message
}

// New creates a Core from the content of stable storage. The Core starts as a
// follower. It restores the stored snapshot, if there is one, and applies the
// log from there.
func New(cfg Config, from Stored) (*Core, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	c := &Core{
		cfg: cfg, hard: from.State, confs: confHistory{{conf: noMembers}}, fence: fence{without: lostFor * cfg.ElectionTicks},
	}
	c.clock.now, c.led.heard = cfg.Now, cfg.Now
	c.clock.holdover = min(cmp.Or(cfg.Holdover, maxTime), maxTime)
	entries, err := c.startFrom(from)
	if err != nil {
		return nil, err
	}
	prev := Entry{Index: c.log.base, Term: c.log.baseTerm, Time: c.log.baseTime}
	for _, e := range entries {
		if e.Kind == EntryConfig && !e.Config.sorted() {
			return nil, fmt.Errorf("raft: the members of the configuration in stored entry %d are not sorted by ID, each once", e.Index)
		}
		if !e.Follows(prev) || e.Term > from.State.Term {
			return nil, fmt.Errorf("raft: stored entry %d (term %d) does not follow entry %d (term %d) in term %d",
				e.Index, e.Term, prev.Index, prev.Term, from.State.Term)
		}
		prev = e
		c.log.append(e)
		if e.Kind == EntryConfig && e.Index > c.confs.index() {
			c.setConfig(e.Index, e.Config)
		}
	}
	c.log.handed = c.log.last()
	c.log.markStable(c.log.last())
	c.clock.set(c.log.lastTime(), 0)
	// The stored commit index is a lower bound. It was written after the entries
	// that it covers, so it cannot be beyond the end of the log.
	c.commit = max(min(from.State.Commit, c.log.last()), c.applied)
	c.store.savedTerm, c.store.savedVote = from.State.Term, from.State.Vote
	c.proposals.boot, c.proposals.base = cfg.Boot, cfg.ProposalBase
	// The numbers of reads start with the boot, so that an answer for an earlier
	// boot does not match.
	c.reads.want = cfg.Boot << readBootShift
	c.reads.got = c.reads.want
	// A blank device listens first, because a cluster may already exist.
	c.founding = founding{state: from.Founding, heard: map[NodeID]*blankDevice{}, wait: 2 * cfg.ElectionTicks}
	c.become(Follower, c.hard.Term, "")
	// A leader that is alive answers the first pre-vote request. After a power cut
	// of all devices there is no leader to wait for.
	c.timeout = c.turn()
	if c.loneVoter() {
		c.elapsed = c.timeout
	}
	return c, nil
}

func (c *Core) conf() *Configuration { return c.confs.current() }

func (c *Core) loneVoter() bool {
	return c.conf().Voters() == 1 && c.conf().IsVoter(c.cfg.ID)
}

// Found makes a blank device the first member of a new cluster. On any other
// device the error is ErrAlreadyFounded. On a device that founds a cluster
// together with others, or has agreed to a charter, the error is ErrFounding.
func (c *Core) Found(cluster ClusterID, name string) error {
	if !c.hard.Cluster.IsZero() || c.hard.Term != 0 || c.log.last() != 0 {
		return fmt.Errorf("create a cluster: %w", ErrAlreadyFounded)
	}
	switch {
	case c.founding.state.Charter != nil:
		return fmt.Errorf("create a cluster: it has agreed to one with others, which may exist by now: %w", ErrFounding)
	case c.cfg.Founding.Expect > 0:
		return fmt.Errorf("create a cluster: it expects %d devices: %w", c.cfg.Founding.Expect, ErrFounding)
	}
	conf := noMembers.with(Member{ID: c.cfg.ID, Name: name, Role: Voter})
	c.beFounded(&Charter{Cluster: cluster, Config: conf})
	c.elapsed = c.timeout
	return nil
}

// Ready has all pending work of a Core. Restore comes before Committed. The other
// parts may be handled in any order: the Core withholds all work that depends on
// the Save until Core.Saved is called.
type Ready struct {
	Save      *Save      // make durable, then call Saved; nil for none
	Restore   *Snapshot  // restore the App from it, before Committed; nil for none
	Messages  []Message  // send at once
	Committed []Entry    // apply in this order
	Reads     []ReadDone // reads that can be served
	Failed    []Failed   // proposals that have no effect, except with ErrOutcomeUnknown
}

// ReadDone: the reads up to number Seq can be served after the App has applied
// Index.
type ReadDone struct {
	Seq   uint64
	Index Index
}

// Failed is a proposal that will not be committed, and the reason. With
// ErrOutcomeUnknown it may have been committed: this device got a snapshot
// instead of the entries.
type Failed struct {
	ID  ProposalID
	Err error
}

// Empty reports whether there is no work.
func (r *Ready) Empty() bool {
	return r.Save == nil && r.Restore == nil && len(r.Messages) == 0 && len(r.Committed) == 0 && len(r.Reads) == 0 && len(r.Failed) == 0
}

// Ready returns the work since the last call. After each input, call it until
// the result is Empty.
func (c *Core) Ready() Ready {
	c.routeProposals()
	if c.role == Leader {
		c.appendDelayed()
		c.confirmReads()
		c.replicateAll()
	}
	rd := Ready{Save: c.takeSave(), Restore: c.restore, Committed: c.takeCommitted()}
	c.restore = nil
	if len(c.proposals.list) > 0 && c.applied == c.commit && c.Removed() {
		c.proposals.endAll()
	}
	rd.Messages, c.out = c.out, nil
	rd.Reads, c.reads.done = c.reads.done, nil
	rd.Failed, c.proposals.failed = c.proposals.failed, nil
	return rd
}

// takeCommitted returns the next committed entries. They may be applied before
// they are durable on this device, because a majority has stored them.
func (c *Core) takeCommitted() []Entry {
	es := c.log.slice(c.applied+1, c.commit, c.cfg.MaxApplyBytes)
	for _, e := range es {
		c.applied = e.Index
		c.proposals.committed(e)
	}
	c.confs.commit(c.applied)
	return es
}

// Tick advances the time by one tick.
func (c *Core) Tick() {
	c.elapsed++
	c.watch.cooldown = max(c.watch.cooldown-1, 0)
	c.tickFence()
	c.store.tick()
	c.proposals.tick()
	c.tickReads()
	c.tickLag()
	c.tickFounding()
	c.tickReminders()
	c.behaviour().tick(c)
}

// TicksUntilWork returns the number of ticks, at least 1, until the first tick
// with work. An idle device can sleep until then.
func (c *Core) TicksUntilWork() int {
	n := c.timeout - c.elapsed
	if c.role == Leader {
		n = min(c.cfg.HeartbeatTicks-max(c.lead.sinceHeartbeat, c.lead.sinceCheck), c.ticksUntilRepeatedBeat())
		if c.cfg.RollCallTicks > 0 && c.Transferring() {
			n = 1 // for tickSuccessor
		}
		if c.lead.snapshotBytes <= 0 {
			n = 1 // a snapshot is being sent, and each tick allows further pieces
		}
		if c.lead.recess > 0 {
			n = min(n, c.lead.recess)
		}
		if c.Transferring() {
			n = min(n, c.cfg.ElectionTicks-c.lead.sinceTransfer)
		}
	} else if c.role == Follower && c.leader != "" {
		n = min(n, c.nextQuestion()-c.elapsed)
	} else if c.role == Follower && (!c.mayCampaign() || c.voting()) || c.role == Candidate && c.mayCampaign() && c.voting() {
		n = c.cfg.ElectionTicks // their ticks do nothing
	}
	if c.PendingReads() > 0 {
		n = min(n, c.readRepeatTicks()-c.reads.since)
	}
	if c.Founds() {
		n = min(n, c.ticksUntilFounding())
	}
	return max(min(n, c.ticksUntilRepeat(), c.ticksUntilReminder()), 1)
}
