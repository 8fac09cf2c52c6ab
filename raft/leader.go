package raft

import "fmt"

// leaderState is the state that only a leader has (§3.3 fig. 3.1, "volatile
// state on leaders").
type leaderState struct {
	peers          map[NodeID]*progress  // all other members
	sinceHeartbeat int                   // ticks
	sinceCheck     int                   // ticks since the last check for a quorum and for progress
	sinceCommit    int                   // ticks without a commit while entries wait, or while the disk is behind
	recess         int                   // ticks until the end of the recess (stall.go), 0 for none
	announce       bool                  // send a message to every member at the next Ready
	lately         Index                 // commit index at the last check
	earlier        Index                 // commit index at the check before
	pending        int                   // bytes of uncommitted entries
	seen           map[NodeID]*seqWindow // proposal numbers of this term's senders, including removed ones
	round          uint64                // number of read rounds
	reads          []leaderRead
	snapshotBytes  int    // bytes of snapshots that may still be sent in this tick
	successor      NodeID // target of the current leadership transfer, "" for none
	sinceTransfer  int    // ticks since the start of the transfer
	anyShort       bool   // a member has reported a full disk in this term
	sinceEvaded    int    // ticks since the last transfer because of a full disk
	departed       NodeID // last removed member, until it has been told

	delayed      []delayedCommand // wait for a member that catches up, the oldest first
	delayedBytes int

	gathering   bool // the entries after gatherAfter are neither saved nor sent (gather.go)
	gatherAfter Index
}

// leader appends proposals, replicates and commits them (§3.5, §3.6).
type leader struct{}

func (leader) enter(c *Core) {
	c.lead = leaderState{
		peers: map[NodeID]*progress{}, seen: map[NodeID]*seqWindow{}, announce: true, pending: sizeOf(c.log.from(c.commit)),
		sinceEvaded: c.cfg.StallTicks, lately: maxIndex, earlier: maxIndex, snapshotBytes: c.cfg.MaxSnapshotRate,
	}
	c.lag = lag{current: true}
	c.syncPeers()
	c.clock.set(c.ClusterTime(), c.hard.Term)
	// With an entry of its own term, a leader can commit entries of earlier terms
	// (§3.6.2), serve reads (§6.4) and change the membership.
	c.appendAsLeader(Entry{Kind: EntryNoOp})
}

func (leader) tick(c *Core) {
	l := &c.lead
	for _, p := range l.peers {
		if l.recess == 0 { // a member that is not asked does not answer
			p.silent++
		}
		c.tickPieces(p)
	}
	if c.log.last() > c.commit || c.waitsForDisk() {
		l.sinceCommit++
	} else {
		l.sinceCommit = 0
	}
	l.snapshotBytes = c.cfg.MaxSnapshotRate
	if c.loneVoter() {
		c.clock.extend() // it needs no answers
	}
	c.tickRecess()
	c.tickTransfer()
	l.sinceHeartbeat++
	l.sinceCheck++
	l.sinceEvaded++
	beat := c.cfg.HeartbeatTicks
	l.announce = l.announce || c.ticksUntilRepeatedBeat() <= 0
	if l.sinceHeartbeat < beat && l.sinceCheck < beat {
		return
	}
	// The check has its own counter. Read rounds are heartbeats too and reset
	// sinceHeartbeat, so steady reads would delay the check for ever.
	l.sinceCheck = 0
	l.lately, l.earlier = c.commit, l.lately
	c.checkCatchUps()
	// CheckQuorum (§6.2): without it, a leader that is cut off would continue to
	// accept proposals that it cannot commit.
	if !c.quorum(c.alive) || c.retired() && !c.Transferring() {
		c.become(Follower, c.hard.Term, "")
		return
	}
	if c.majorityFull() || (c.majorityStalled() && !c.othersMayCommit()) {
		l.sinceCommit = 0 // no other leader could commit either
	}
	if l.sinceCommit > c.cfg.StallTicks && !c.loneVoter() {
		if !c.majorityStalled() {
			c.abdicate()
			return
		}
		l.recess = c.recessTicks()
	}
	c.evadeFullDisk()
	l.announce = l.announce || l.sinceHeartbeat >= beat
}

// abdicate ends the term of a leader that hears a quorum but commits nothing. If
// a voter has stored the whole log, the leader asks it to campaign at once.
// Otherwise the followers wait for their election timeout.
func (c *Core) abdicate() {
	if to := c.successor(); to != "" && c.lead.peers[to].match == c.log.last() {
		c.send(to, TimeoutNow{})
	}
	c.become(Follower, c.hard.Term, "")
}

// ticksUntilRepeatedBeat returns the ticks until the leader repeats a heartbeat
// that no majority has answered. On a network that loses packets, a leader that
// waits for the next heartbeat may hear too few voters for an election timeout.
// The first unanswered heartbeat is not repeated, because the check for its
// answers would wake every idle leader.
func (c *Core) ticksUntilRepeatedBeat() int {
	q, since := c.questionTicks(), c.lead.sinceHeartbeat
	if c.quorum(func(p *progress) bool { return p.silent-since <= c.cfg.HeartbeatTicks+q }) {
		return c.cfg.HeartbeatTicks
	}
	return q - since
}

// alive reports whether a member was heard within the shortest election timeout.
func (c *Core) alive(p *progress) bool { return p.silent <= c.cfg.ElectionTicks }

// count counts the voters of a configuration for which fits returns true, and
// the leader itself if it is a voter.
func (c *Core) count(conf *Configuration, fits func(*progress) bool) int {
	n := 0
	for _, m := range conf.Members {
		if p := c.lead.peers[m.ID]; m.Role == Voter && (m.ID == c.cfg.ID || p != nil && fits(p)) {
			n++
		}
	}
	return n
}

// quorum reports whether fits returns true for a majority of the voters,
// including the leader itself.
func (c *Core) quorum(fits func(*progress) bool) bool {
	return c.count(c.conf(), fits) >= c.conf().Quorum()
}

func (leader) step(c *Core, m Message) error {
	switch b := m.Body.(type) {
	case AppendResponse:
		return c.receiveAppendResponse(m, b)
	case SnapshotResponse:
		return c.receiveSnapshotResponse(m, b)
	case Forward:
		return c.receiveForward(m, b)
	case TransferRequest:
		return c.Transfer(b.Successor)
	case ReadRequest:
		c.receiveRead(m.From, b.Seq, b.Plain)
		return nil
	case PreVoteResponse, VoteResponse:
		return nil // late answer
	}
	return fmt.Errorf("message %T from %s: %w", m.Body, m.From, ErrUnexpected)
}

// saved advances the commit index. The leader counts itself only for entries on
// its own stable storage (§10.2.1).
func (leader) saved(c *Core, advanced bool) {
	if advanced {
		c.advanceCommit()
	}
}

// appendAsLeader appends e with its index, term and time.
func (c *Core) appendAsLeader(e Entry) {
	e.Index, e.Term, e.Time = c.log.last()+1, c.hard.Term, c.ClusterTime()
	c.lead.pending += e.Size()
	c.appendLog(e)
	if e.Kind == EntryConfig {
		c.Release()
		c.syncPeers()
	}
}

// syncPeers updates the peers for the current configuration. A new member is
// probed from the end of the log. A removed member gets no more messages.
func (c *Core) syncPeers() {
	conf := c.conf()
	for _, m := range conf.Members {
		if m.ID != c.cfg.ID && c.lead.peers[m.ID] == nil {
			c.lead.peers[m.ID] = &progress{next: c.log.last() + 1, probing: true, window: c.cfg.MaxInflight}
			c.lead.announce = true
		}
	}
	for id := range c.lead.peers {
		if _, ok := conf.Member(id); !ok {
			delete(c.lead.peers, id)
			c.lead.departed = id
		}
	}
}
