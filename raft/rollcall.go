package raft

// With rare heartbeats, a member counts as alive for minutes after its death. A change of the voters or a transfer that
// relied on such a member would stop the cluster. So both need a recent answer of the members, and ask for that answer
// in a roll call.

// presenceTicks returns the time within which a reachable device is heard.
func (c *Core) presenceTicks() int {
	if c.cfg.RollCallTicks == 0 {
		return 2 * c.cfg.HeartbeatTicks
	}
	return 2 * c.cfg.RollCallTicks
}

// callRoll asks all members for an answer, unless that was done recently. It reports whether the reachable members have
// had the time to answer.
func (c *Core) callRoll() (over bool) {
	switch {
	case c.cfg.RollCallTicks == 0:
		return false
	case c.lead.sinceHeartbeat > c.presenceTicks():
		c.lead.announce = true
		return false
	}
	return c.lead.sinceHeartbeat >= c.cfg.RollCallTicks
}

// tickSuccessor ends a transfer to a member that has stopped answering.
func (c *Core) tickSuccessor() {
	p := c.lead.peers[c.lead.successor]
	if p == nil || c.cfg.RollCallTicks == 0 {
		return
	}
	if min(p.silent, c.lead.sinceTransfer) > c.presenceTicks() {
		c.lead.successor = ""
	}
}
