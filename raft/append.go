package raft

import "fmt"

// receiveAppend handles AppendEntries of the current term (§3.5). It is correct
// for late, repeated and reordered requests. An entry is dropped only if an
// entry of a different term replaces it, and never at or below the commit index.
func (c *Core) receiveAppend(m Message, b AppendRequest) error {
	if at, found := c.firstContradiction(b); found && c.mayLead(m.From) {
		return c.receiveContradiction(m, at, b.Commit)
	}
	if err := c.checkAppend(m, b); err != nil {
		return err
	}
	if c.role != Follower || c.leader != m.From {
		c.become(Follower, c.hard.Term, m.From)
	}
	c.heardLeader()
	newRound := b.Read > c.reads.round
	c.reads.round = max(c.reads.round, b.Read)

	if !c.fits(b) {
		c.hearCommit(b.Commit) // so a member that only rejects counts as behind
		c.send(m.From, c.rejectAppend(b))
		return nil
	}
	grew := c.takeEntries(b)
	c.hearClock(b.Clock)
	c.hearCommit(b.Commit)
	// New entries are acknowledged when they are durable. Heartbeats, repeated
	// requests and read rounds are answered at once, with the durable index. While
	// the disk is slow, all requests are answered at once. Otherwise the leader
	// would reach its in-flight limit, and the clients of this device would wait
	// for the disk.
	if !grew || newRound || c.store.slow() {
		c.sendAs(m.From, c.appendAnswer(), len(b.Entries) > 0 || newRound)
	}
	return nil
}

func (c *Core) receiveCommitNotice(m Message, b CommitNotice) {
	if c.role == Follower && c.leader == m.From {
		c.heardLeader()
		c.hearCommit(b.Commit)
	}
}

// hearCommit takes the leader's commit index. It applies to entries that are
// known to agree with the leader's log, including entries that arrive later.
func (c *Core) hearCommit(i Index) {
	c.leaderCommit = max(c.leaderCommit, i)
	c.commitTo(min(c.leaderCommit, c.verified))
	c.measureLag()
}

// checkAppend refuses a request that no correct leader of this term would send
// to a device in this state.
func (c *Core) checkAppend(m Message, b AppendRequest) error {
	unexpected := func(what string) error {
		return fmt.Errorf("append request from %s: %s: %w", m.From, what, ErrUnexpected)
	}
	if !c.mayLead(m.From) {
		return unexpected("a second leader in one term")
	}
	if es := c.unknown(b.Entries); len(es) > 0 && c.fits(b) {
		before := es[0].Index - 1
		if es[0].Term < c.log.term(before) || es[0].Time < c.log.time(before) {
			return unexpected("an entry is of an earlier term or time than the one before it")
		}
	}
	return nil
}

// mayLead reports whether no other device than id is known to lead in this term.
func (c *Core) mayLead(id NodeID) bool {
	return c.role != Leader && (c.leader == "" || c.leader == id)
}

// fits reports whether the log agrees with the leader's up to PrevIndex.
func (c *Core) fits(b AppendRequest) bool {
	return b.PrevIndex <= c.commit || c.log.matches(b.PrevIndex, b.PrevTerm)
}

// unknown returns the entries of a request that are not in the log.
func (c *Core) unknown(es []Entry) []Entry {
	for len(es) > 0 && (es[0].Index <= c.commit || c.log.matches(es[0].Index, es[0].Term)) {
		es = es[1:]
	}
	return es
}

// wellFormed reports whether a leader of this term could have sent b.
func (b AppendRequest) wellFormed(term Term) bool {
	if (b.PrevIndex == 0) != (b.PrevTerm == 0) || b.PrevTerm > term || b.PrevIndex > maxIndex || b.Clock > maxTime {
		return false
	}
	prev := Entry{Index: b.PrevIndex, Term: b.PrevTerm}
	for _, e := range b.Entries {
		if !e.Follows(prev) || e.Term > term || e.Time > b.Clock {
			return false
		}
		prev = e
	}
	return true
}

// takeEntries appends new entries and reports whether the log changed. The
// caller has checked that the log agrees with the request at PrevIndex.
func (c *Core) takeEntries(b AppendRequest) bool {
	es := c.unknown(b.Entries)
	verified := b.PrevIndex + Index(len(b.Entries))
	if len(es) > 0 && c.diskBehind() {
		// The disk is far behind. Take no more entries until it has caught up. The
		// leader sends them again.
		verified = es[0].Index - 1
		es = nil
	}
	if len(es) > 0 && es[0].Index <= c.log.last() {
		c.truncateLog(es[0].Index)
	}
	c.appendLog(es...)
	c.verify(verified)
	return len(es) > 0
}

// appendAnswer acknowledges only entries that are durable and agree with the
// leader's log.
func (c *Core) appendAnswer() AppendResponse {
	r := AppendResponse{Match: min(c.verified, c.log.stable), Read: c.reads.round, Short: c.store.short}
	if c.verified > r.Match {
		r.Received = c.verified
	}
	return r
}

// rejectAppend tells the leader the index from which the logs may agree: the end
// of this log, or the first entry of the conflicting term (§3.5).
func (c *Core) rejectAppend(b AppendRequest) AppendResponse {
	r := c.appendAnswer()
	r.Rejected, r.Prev = true, b.PrevIndex
	if b.PrevIndex > c.log.last() {
		r.ConflictIndex = c.log.last() + 1
		return r
	}
	r.ConflictTerm = c.log.term(b.PrevIndex)
	r.ConflictIndex = b.PrevIndex
	for r.ConflictIndex > c.commit+1 && c.log.term(r.ConflictIndex-1) == r.ConflictTerm {
		r.ConflictIndex--
	}
	return r
}
