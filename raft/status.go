package raft

// Status describes a Core, for people and for decisions of the driver.
type Status struct {
	ID       NodeID
	Cluster  ClusterID
	Role     Role
	Term     Term
	Leader   NodeID
	Commit   Index
	Applied  Index // last entry that Ready returned for the App
	Last     Index
	LastTerm Term // of entry Last
	Stable   Index
	LogBytes int
	// CatchUpBytes is the size by which the log may exceed Config.MaxLogBytes, because a
	// member catches up.
	CatchUpBytes int
	// Short says that storage has no room for further commands.
	Short bool
	// Snapshot is the index of the newest snapshot, 0 for none. First is the first
	// entry in the log.
	Snapshot Index
	First    Index
	// RefusedSnapshot is the index of the last snapshot that Config.AcceptSnapshot refused.
	RefusedSnapshot Index
	// Config is the configuration in force, and ConfigIndex its index in the log.
	// It is committed if ConfigIndex is not above Commit.
	Config      *Configuration
	ConfigIndex Index
	// Founding is the state of a founding, nil for none.
	Founding *FoundingStatus
	// CanChange says that the leader could start a membership change now.
	CanChange bool
	// Removed says that this device is known to be no longer a member.
	Removed bool
	// Fenced says that this device takes no part, because its cluster was recovered
	// without it (Core.HearOf).
	Fenced bool
	// Diverged says that this device has applied an entry that its cluster has lost.
	Diverged bool
	// Behind says that this device has not caught up with a leader since its start, or
	// lags by several election timeouts. Its reads wait as long. BehindTicks is the
	// time for which it has tried to catch up.
	Behind      bool
	BehindTicks int
	// Peers has the leader's knowledge of each other member. It is nil on other
	// devices.
	Peers map[NodeID]PeerStatus
}

// PeerStatus is a leader's knowledge of another member.
type PeerStatus struct {
	Match    Index // last entry that is durable there
	Silent   int   // ticks since its last message
	Short    bool  // its disk has no room for further commands
	CaughtUp bool  // it has enough of the log to be promoted
}

// Status returns the current state.
func (c *Core) Status() Status {
	s := Status{
		ID: c.cfg.ID, Cluster: c.hard.Cluster, Role: c.role, Term: c.hard.Term, Leader: c.leader,
		Commit: c.commit, Applied: c.applied, Last: c.log.last(), LastTerm: c.log.lastTerm(), Stable: c.log.stable,
		LogBytes: c.log.bytes, Short: c.store.short, Snapshot: c.snapshotIndex(), First: c.log.base + 1, Config: c.conf(), ConfigIndex: c.confs.index(), Removed: c.Removed(), Fenced: c.fence.up,
		Founding: c.foundingStatus(), RefusedSnapshot: c.refused.Index,
		Behind: !c.lag.current, BehindTicks: c.lag.behind, CatchUpBytes: c.catchUpBytes(), Diverged: c.Diverged(),
	}
	if c.role == Leader {
		s.CanChange = c.confs.index() <= c.commit && c.ownTermCommitted() && !c.Transferring()
		s.Peers = make(map[NodeID]PeerStatus, len(c.lead.peers))
		for id, p := range c.lead.peers {
			s.Peers[id] = PeerStatus{Match: p.match, Silent: p.silent, Short: p.short, CaughtUp: c.caughtUp(p)}
		}
	}
	return s
}

// Short reports whether storage has no room for further commands.
func (c *Core) Short() bool { return c.store.short }

// Role returns the current role.
func (c *Core) Role() Role { return c.role }

// Leader returns the leader of this term, "" if unknown.
func (c *Core) Leader() NodeID { return c.leader }

// State returns the current hard state, durable or not.
func (c *Core) State() HardState { return c.hard }

// Config returns the configuration in force.
func (c *Core) Config() *Configuration { return c.conf() }

// Entry returns entry i of the log, committed or not, and whether it exists. Its
// data is shared and must not be changed.
func (c *Core) Entry(i Index) (Entry, bool) {
	if i <= c.log.base || i > c.log.last() {
		return Entry{}, false
	}
	return c.log.entries[i-c.log.base-1], true
}

// AppliedEntry returns index, term and time of the last entry that Ready
// returned for the App. They are 0 before the first one.
func (c *Core) AppliedEntry() (Index, Term, Time) {
	return c.applied, c.log.term(c.applied), c.log.time(c.applied)
}
