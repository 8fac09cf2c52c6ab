package raft

import "slices"

// advanceCommit commits the entries that a majority of voters has on stable
// storage, if the last of them is of this term. Counting replicas of entries
// from earlier terms would be unsafe (§3.6.2, fig. 3.7).
func (c *Core) advanceCommit() {
	matches := make([]Index, 0, 8)
	for _, m := range c.conf().Members {
		if m.Role != Voter {
			continue
		}
		if m.ID == c.cfg.ID {
			matches = append(matches, c.log.stable)
		} else if p := c.lead.peers[m.ID]; p != nil {
			matches = append(matches, p.match)
		}
	}
	if len(matches) == 0 {
		return
	}
	slices.Sort(matches)
	// The quorum-th largest value: at least a quorum of voters has stored this
	// index.
	i := matches[len(matches)-c.conf().Quorum()]
	if i <= c.commit || c.log.term(i) != c.hard.Term {
		return
	}
	c.lead.pending -= sizeOf(c.log.from(c.commit)[:i-c.commit])
	c.lead.sinceCommit = 0
	c.lead.recess = min(c.lead.recess, 1) // ends with the next tick
	c.commitTo(i)
	if c.lead.departed != "" && c.confs.index() <= i {
		c.TellRemoved(c.lead.departed) // if this message is lost, the removed device gets the same answer to its next campaign
		c.lead.departed = ""
	}
	if c.retired() && !c.Transferring() && c.Transfer("") != nil {
		c.replicateAll()
		c.become(Follower, c.hard.Term, "")
	}
}

// retired reports whether a committed configuration has removed this leader's
// vote. Such a leader must step down (§4.2.2). It first transfers leadership
// (§3.10), so that the other voters do not wait for an election timeout. Until
// then it leads without a vote of its own.
func (c *Core) retired() bool { return !c.conf().IsVoter(c.cfg.ID) && c.confs.index() <= c.commit }

// commitTo raises the commit index. The commit index never decreases.
func (c *Core) commitTo(i Index) {
	c.commit = max(c.commit, i)
	if c.incoming != nil && c.incoming.Index <= c.commit {
		c.incoming = nil // the entries have arrived without the snapshot
	}
}

// ownTermCommitted reports whether a leader has committed an entry of its own
// term. Before that, it must not serve reads (§6.4) or change the membership
// (raft-dev 2015).
func (c *Core) ownTermCommitted() bool { return c.log.term(c.commit) == c.hard.Term }
