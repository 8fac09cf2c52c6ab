package raft

import "math"

// How devices make up for a gap in their connection.
//
// A heartbeat and its answer show what each side lacks, but with rare heartbeats the next heartbeat may be half a
// minute away. So devices exchange a heartbeat as soon as a transport reports that the gap is over (Reconnected). Not
// every transport can tell when a gap ends. So a device that waits for an answer also sends a small reminder after each
// RollCallTicks. A device that waits for nothing sends no reminders.

// Reconnected reports that messages from and to a device may have been lost, and would arrive now.
// A false report only costs some repeated messages.
func (c *Core) Reconnected(id NodeID) {
	switch {
	case c.role == Leader:
		if p := c.lead.peers[id]; p != nil {
			c.replicate(id, p, true)
		}
	case id == c.leader:
		c.send(id, c.preVoteRequest()) // the leader answers with a heartbeat
		c.repeatRequests()
	case !c.conf().IsVoter(id):
	case c.role == Candidate:
		c.send(id, VoteRequest{LastIndex: c.log.last(), LastTerm: c.log.lastTerm()})
	case c.role == PreCandidate:
		// All devices may get the report at once, and simultaneous campaigns would split the votes.
		c.timeout = min(c.timeout, c.elapsed+1+c.cfg.Random(c.presenceTicks()/2))
	}
}

// repeatRequests has a follower send its open proposals and reads again at once.
func (c *Core) repeatRequests() {
	for _, p := range c.proposals.list {
		p.tries = min(p.tries, 1)
		p.age = max(p.age, c.presenceTicks())
	}
	if c.PendingReads() > 0 {
		c.askRead()
	}
}

// awaitsMember reports whether a leader waits for an answer of a member. The leader does not wait for the entries of a
// member with a full disk, which may lack them for days.
func (c *Core) awaitsMember(p *progress) bool {
	return c.alive(p) && ((p.match < c.released() && !p.short) || p.readAck < c.lead.round)
}

// awaitsLeader reports whether a follower waits for a commit or a read.
func (c *Core) awaitsLeader() bool {
	waits := len(c.proposals.list) > 0 || c.PendingReads() > 0 || c.commit < c.log.last()
	return waits && c.role == Follower && c.leader != "" && !c.Removed()
}

// patience counts the ticks for which a device has waited for another device without a message from it.
type patience int

// tick counts one tick, and reports whether a reminder is due. If every is 0, no reminder is ever due.
func (p *patience) tick(waits bool, every int) bool {
	if !waits || every == 0 {
		*p = 0
		return false
	}
	*p++
	return int(*p)%every == 0
}

// tickReminders sends the reminders that are due.
func (c *Core) tickReminders() {
	for _, m := range c.conf().Members {
		if p := c.lead.peers[m.ID]; p != nil && p.waited.tick(c.awaitsMember(p), c.cfg.RollCallTicks) {
			c.replicate(m.ID, p, true)
		}
	}
	if c.watch.waited.tick(c.awaitsLeader(), c.cfg.RollCallTicks) {
		c.watch.unanswered++
		c.sendAs(c.leader, c.preVoteRequest(), false)
	}
}

// ticksUntilReminder returns the ticks until tickReminders sends something.
func (c *Core) ticksUntilReminder() int {
	n := math.MaxInt
	every := c.cfg.RollCallTicks
	if every == 0 {
		return n
	}
	for _, p := range c.lead.peers {
		if c.awaitsMember(p) {
			n = min(n, every-int(p.waited)%every)
		}
	}
	if c.awaitsLeader() {
		n = min(n, every-int(c.watch.waited)%every)
	}
	return n
}
