package raft

import "fmt"

// Transfer hands leadership to another voter (§3.10). The leader takes no new
// proposals, completes the successor's log, and asks it to campaign at once.
// With to == "" the leader chooses the voter with the most complete log.
// Proposals wait in this time, and go to the successor. If the transfer does not
// succeed within the shortest election timeout, the leader continues as before.
// Status shows the result.
func (c *Core) Transfer(to NodeID) error {
	if c.role != Leader {
		return fmt.Errorf("hand over leadership: %w", ErrNotLeader)
	}
	if to == "" {
		to = c.successor()
	}
	if p := c.lead.peers[to]; p == nil || !c.conf().IsVoter(to) || !c.alive(p) {
		return fmt.Errorf("hand over leadership to %q: %w", to, ErrNoSuccessor)
	}
	c.lead.successor, c.lead.sinceTransfer = to, 0
	c.Release()
	c.lead.announce = true // the answers show how much of the log the successor has
	c.handOver()
	return nil
}

// RequestTransfer asks the leader to hand over. It works on every device. The
// request may be lost. Status shows the result.
func (c *Core) RequestTransfer(to NodeID) error {
	switch c.leader {
	case "":
		return fmt.Errorf("hand over leadership: %w", ErrNoLeader)
	case c.cfg.ID:
		return c.Transfer(to)
	}
	if to != "" && !c.conf().IsVoter(to) {
		return fmt.Errorf("hand over leadership to %q: %w", to, ErrNoSuccessor)
	}
	c.send(c.leader, TransferRequest{Successor: to})
	return nil
}

// evadeFullDisk makes a leader without room for commands hand over to a voter
// that has room. Voters have reported in this term whether they have room, so
// leadership does not move back and forth. If the transfer fails, the leader
// refuses commands for a while.
func (c *Core) evadeFullDisk() {
	if !c.store.short || c.Transferring() || c.lead.sinceEvaded < c.cfg.StallTicks {
		return
	}
	to := c.successor()
	if p := c.lead.peers[to]; p == nil || p.short || !c.caughtUp(p) {
		return
	}
	c.lead.sinceEvaded = 0
	_ = c.Transfer(to) // an error means that it is not possible now
}

// majorityFull reports whether so many voters have full disks that no leader
// could commit anything.
func (c *Core) majorityFull() bool {
	if !c.lead.anyShort { // the usual case
		return false
	}
	room := c.count(c.conf(), func(p *progress) bool { return !p.short })
	if c.store.short && c.conf().IsVoter(c.cfg.ID) {
		room--
	}
	return room < c.conf().Quorum()
}

// successor returns the best voter for a transfer. It must have been heard
// lately. Voters with room on their disk come first, then those with the most
// complete log, then the lowest ID.
func (c *Core) successor() NodeID {
	var best NodeID
	for _, m := range c.conf().Members {
		p := c.lead.peers[m.ID]
		if p == nil || m.Role != Voter || !c.alive(p) {
			continue
		}
		if b := c.lead.peers[best]; b == nil || c.succeedsBetter(p, b) {
			best = m.ID
		}
	}
	return best
}

func (c *Core) succeedsBetter(p, other *progress) bool {
	switch {
	case p.short != other.short:
		return other.short
	case p.match != other.match:
		return p.match > other.match
	}
	return c.cfg.RollCallTicks > 0 && p.silent < other.silent // the other one may have missed a roll call
}

// Transferring reports whether this device is handing over leadership. Then it
// takes no proposals, because the successor needs the whole log.
func (c *Core) Transferring() bool { return c.lead.successor != "" }

// handOver asks the successor to campaign as soon as it has the whole log.
func (c *Core) handOver() {
	if p := c.lead.peers[c.lead.successor]; p != nil && p.match == c.log.last() {
		c.send(c.lead.successor, TimeoutNow{})
	}
}

// tickTransfer ends a transfer that takes too long.
func (c *Core) tickTransfer() {
	if !c.Transferring() {
		return
	}
	if c.lead.sinceTransfer++; c.lead.sinceTransfer >= c.cfg.ElectionTicks || c.lead.peers[c.lead.successor] == nil {
		c.lead.successor = ""
	}
	c.tickSuccessor()
}

// receiveTimeoutNow starts a campaign without a pre-vote, because the leader
// requests it.
func (c *Core) receiveTimeoutNow(m Message) {
	if m.From == c.leader && c.mayCampaign() {
		c.handedOver = true
		c.become(Candidate, c.hard.Term+1, "")
	}
}
