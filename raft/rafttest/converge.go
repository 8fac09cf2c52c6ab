package rafttest

import "fmt"

// converge checks that the cluster converges in limited time: one leader that
// all members follow, equal logs, all entries applied, and no open proposal or
// read on any member.
func (c *campaign) converge() {
	if c.Failed() != nil {
		return
	}
	start := c.clock.now
	var why string
	next := start
	ok := c.RunUntil(recoveryTicks, func() bool {
		if c.clock.now < next {
			return false
		}
		next = c.clock.now + Tick
		why = c.unsettled()
		return why == ""
	})
	c.res.Recovery = max(c.res.Recovery, int((c.clock.now-start)/Tick))
	if !ok {
		c.violate("convergence", "%d ticks after the last fault: %s", recoveryTicks, why)
	}
}

// unsettled returns the first missing condition for convergence, "" if there is
// none.
func (c *campaign) unsettled() string {
	lead := c.Leader()
	if lead == nil {
		return "no leader"
	}
	s := lead.Status()
	if s.Commit != s.Last || s.ConfigIndex > s.Commit {
		return fmt.Sprintf("%v commits up to %d of %d", lead, s.Commit, s.Last)
	}
	if !s.Config.IsVoter(lead.ID) {
		return fmt.Sprintf("%v leads, and is no voter", lead)
	}
	want, _ := lead.log.digest(s.Last)
	for _, m := range s.Config.Members {
		n := c.node(m.ID)
		if n.gone {
			continue
		}
		f := n.Status()
		if f.Leader != lead.ID || f.Term != s.Term {
			return fmt.Sprintf("%v follows %q in term %d, %v leads in term %d", n, f.Leader, f.Term, lead, s.Term)
		}
		if have, ok := n.log.digest(f.Last); !ok || have != want || f.Applied != s.Commit || f.Stable != f.Last {
			return fmt.Sprintf("%v has applied %d of %d, stable %d of %d", n, f.Applied, s.Commit, f.Stable, f.Last)
		}
		if len(c.OpenReads(n.Index)) > 0 {
			return fmt.Sprintf("%d reads wait on %v", len(c.OpenReads(n.Index)), n)
		}
	}
	for _, op := range c.OpenOps() {
		if _, ok := s.Config.Member(op.Node.ID); ok {
			return fmt.Sprintf("proposal %d waits on %v", op.ID, op.Node)
		}
	}
	return ""
}

// idle checks that a converged cluster is idle: no election, no write, and only
// heartbeats and their answers.
func (c *campaign) idle() {
	if c.Failed() != nil {
		return
	}
	c.RunFor(lateTicks + 2*ElectionTicks) // until late messages from the faulty phase have arrived
	c.converge()                          // a late message may have changed the membership
	lead := c.Leader()
	if c.Failed() != nil || lead == nil {
		c.violate("rest", "the leader is gone without a reason")
		return
	}
	s := lead.Status()
	if len(c.Nodes) > len(s.Config.Members) {
		return // a removed device may not know its removal, and then continues to ask
	}
	sent, writes := c.Net.Sent, 0
	for _, n := range c.Nodes {
		writes -= n.Disk.Writes
	}
	c.RunFor(idleTicks)
	for _, n := range c.Nodes {
		writes += n.Disk.Writes
	}
	sent = c.Net.Sent - sent
	perBeat := 2
	if c.profile.skew > 0 {
		// On a fast clock, the heartbeats of a leader with a slow clock are late.
		// The follower asks for each heartbeat, and then gets and answers one more.
		perBeat += 3
	}
	most := perBeat * (len(s.Config.Members) - 1) * (idleTicks*1000/(1000-c.profile.skew)/c.profile.heartbeat() + 5)
	if now := c.Leader(); now != lead || now.Status().Term != s.Term {
		c.violate("rest", "the leadership of %v in term %d ended without a reason", lead, s.Term)
	}
	if sent > most || writes > 0 {
		c.violate("rest", "an idle cluster sent %d messages in %d ticks (%d are reasonable) and wrote %d times", sent, idleTicks, most, writes)
	}
}
