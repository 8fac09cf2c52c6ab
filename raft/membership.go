package raft

import "fmt"

// RequestChange requests a membership change. It works on every device. Like a
// command, the change reaches the log at most once. Its ID comes back in the
// committed entry, or in Ready.Failed.
func (c *Core) RequestChange(ch Change) (ProposalID, error) {
	if !ch.Valid() { // package wire would refuse the whole Forward, with the commands in it
		return 0, fmt.Errorf("change %d of member %q: its kind, the ID or the name is not valid: %w", ch.Kind, ch.ID, ErrBadChange)
	}
	return c.addProposal(ForwardedProposal{Change: &ch})
}

// ProposeChange starts a membership change. Only a leader can do it. One change
// of one member at a time keeps the old and the new majority overlapping (§4.1).
// The leader must have committed an entry of its own term before (raft-dev 2015,
// "bug in single-server membership changes"). The change is in force as soon as
// it is appended.
func (c *Core) ProposeChange(ch Change) error { return c.startChange(ch, 0) }

func (c *Core) startChange(ch Change, id ProposalID) error {
	if c.role != Leader {
		return fmt.Errorf("change the membership: %w", ErrNotLeader)
	}
	if c.confs.index() > c.commit || !c.ownTermCommitted() || c.Transferring() {
		return fmt.Errorf("change the membership: %w", ErrChangePending)
	}
	next, first, err := c.planChange(ch)
	if err != nil {
		return err
	}
	if first != "" {
		c.appendAsLeader(Entry{Kind: EntryConfig, Config: next})
		return fmt.Errorf("first %s becomes a voter in the place of %s: %w", first, ch.ID, ErrChangePending)
	}
	c.appendAsLeader(Entry{Kind: EntryConfig, ID: id, Config: next})
	return nil
}

// planChange returns the next configuration that a leader appends for a change.
// If a learner must be promoted first, next promotes it, and first is its ID.
func (c *Core) planChange(ch Change) (next *Configuration, first NodeID, err error) {
	next, err = c.conf().apply(ch)
	if err != nil {
		return nil, "", err
	}
	if p := c.lead.peers[ch.ID]; ch.Kind == Promote && p != nil && !c.caughtUp(p) {
		// Commits would have to wait for this learner (§4.2.1). A learner without
		// the configuration may not know its cluster yet. It would not answer a
		// candidate, so its vote would count against the other voters.
		return nil, "", fmt.Errorf("member %s has %d of %d entries: %w", ch.ID, p.match, c.commit, ErrBehind)
	}
	if first = c.replacement(ch); first != "" {
		if next, err = c.conf().apply(Change{Kind: Promote, ID: first}); err != nil {
			return nil, "", err
		}
	}
	return next, first, c.checkReach(next)
}

// checkReach refuses a configuration whose voters cannot commit it. The
// configuration is in force as soon as it is appended, so the cluster would stop
// until a missing voter returns. A voter counts if it has acknowledged entries
// of this leader and was heard within presenceTicks. A voter that died since is
// not detected. If too few count, but enough were heard within the election
// timeout, the change has to wait.
func (c *Core) checkReach(next *Configuration) error {
	if next.Voters() == c.conf().Voters() {
		return nil // the voters have not changed, because a change affects one member
	}
	heard := c.count(next, func(p *progress) bool { return p.match > 0 && p.silent <= c.presenceTicks() })
	if heard >= next.Quorum() {
		return nil
	}
	why := ErrNoQuorum
	if over := c.callRoll(); !over && c.count(next, c.alive) >= next.Quorum() {
		why = ErrChangePending
	}
	return fmt.Errorf("%d of %d voters would be heard: %w", heard, next.Voters(), why)
}

// replacement returns the learner that is promoted before a voter loses its
// vote, "" for none. Without it, three voters would become two, of which both
// are needed. Four voters for a moment tolerate the loss of any one. It is the
// first learner by ID that is heard and is caught up.
func (c *Core) replacement(ch Change) NodeID {
	voters := c.conf().Voters()
	if ch.Kind != Remove && ch.Kind != Demote || !c.conf().IsVoter(ch.ID) || voters < 3 || voters%2 == 0 {
		return ""
	}
	for _, m := range c.conf().Members {
		p := c.lead.peers[m.ID]
		if m.Role == Learner && p != nil && c.alive(p) && c.caughtUp(p) {
			return m.ID
		}
	}
	return ""
}

// maxPromotionLag is the number of entries that a learner may lack when it is
// promoted. It catches up on so few entries within one or two round trips
// (§4.2.1).
const maxPromotionLag = 64

// caughtUp reports whether a learner may be promoted. It may lack a few entries,
// or only entries that were committed within the last heartbeats. Without the
// second rule, a learner that is only a moment behind would wait for ever under
// a steady load.
func (c *Core) caughtUp(p *progress) bool {
	return p.match >= c.confs.index() && (p.match+maxPromotionLag >= c.commit || p.match >= c.lead.earlier)
}

// TellRemoved tells a device that it is no member, if that is committed. A
// removed server gets no entries, so it would never learn its removal from the
// log (§4.2.3).
func (c *Core) TellRemoved(to NodeID) {
	_, member := c.conf().Member(to)
	if i := c.confs.index(); !member && i > 0 && i <= c.commit {
		c.send(to, Removed{Index: c.commit, Term: c.log.term(c.commit)})
	}
}

// receiveRemoved handles a message about this device's removal. If the log of
// this device has the entry that the sender names, all entries up to it are
// committed (§3.5, Log Matching). Then the log itself shows the removal, as
// after the restart of a leader that removed itself. Otherwise the message
// counts until more entries are committed here, because a leader sends entries
// only to a device that was admitted again.
func (c *Core) receiveRemoved(b Removed) {
	switch {
	case b.Index <= c.commit || c.role == Leader:
		return
	case c.log.matches(b.Index, b.Term):
		c.commitTo(b.Index)
	default:
		c.removedAt = max(c.removedAt, b.Index)
	}
	if c.role != Follower && c.Removed() {
		c.become(Follower, c.hard.Term, "")
	}
}

// DoubtRemoval forgets that others said that this device is no member: a device that said so
// may be stolen. If it is true, the members say so again.
func (c *Core) DoubtRemoval() { c.removedAt = 0 }

// setConfig puts a configuration in force.
func (c *Core) setConfig(i Index, conf *Configuration) {
	c.confs.push(i, conf)
	c.seek(conf)
}

// seek notes whether this device is a member of a configuration in force.
func (c *Core) seek(conf *Configuration) {
	if _, member := conf.Member(c.cfg.ID); member {
		c.joined = true
	}
}

// Removed reports whether this device is known to be no longer a member. A
// device that was never in any configuration of its log is still catching up:
// its admission comes later in the log.
func (c *Core) Removed() bool {
	if c.removedAt > c.commit {
		return true
	}
	_, member := c.conf().Member(c.cfg.ID)
	if member || !c.joined {
		return false
	}
	committed := c.confs.at(c.commit)
	_, member = committed.conf.Member(c.cfg.ID)
	return committed.index > 0 && !member
}

// apply returns the configuration after the change, or ErrBadChange.
func (c *Configuration) apply(ch Change) (*Configuration, error) {
	bad := func(why string) (*Configuration, error) {
		return nil, fmt.Errorf("member %s %s: %w", ch.ID, why, ErrBadChange)
	}
	m, known := c.Member(ch.ID)
	if ch.Kind != AddLearner && !known {
		return bad("is not in the configuration")
	}
	lastVoter := m.Role == Voter && c.Voters() == 1
	switch ch.Kind {
	case AddLearner:
		switch {
		case !ch.Valid():
			return bad("has no valid ID, or a name that is too long or no UTF-8")
		case known:
			return bad("is in the configuration already")
		case len(c.Members) >= MaxMembers:
			return bad(fmt.Sprintf("would be more than the %d members a cluster may have", MaxMembers))
		}
		return c.with(Member{ID: ch.ID, Name: ch.Name, Role: Learner}), nil
	case Promote:
		if m.Role == Voter {
			return bad("is a voter already")
		}
		m.Role = Voter
		return c.with(m), nil
	case Demote:
		if m.Role != Voter || lastVoter {
			return bad("is not a voter, or is the last one")
		}
		m.Role = Learner
		return c.with(m), nil
	case Rename:
		if !ch.Valid() {
			return bad("would have a name that is too long or no UTF-8")
		}
		m.Name = ch.Name
		return c.with(m), nil
	case Remove:
		if lastVoter {
			return bad("is the last voter")
		}
		return c.without(ch.ID), nil
	}
	return bad("cannot be changed that way")
}
