package rafttest

import "github.com/edgeraft/edgeraft/raft"

// The trials. Each one causes a lasting fault, and checks the behaviour of the
// cluster with it. The caller repairs the fault.

// tryPowerCut: all nodes start at the same moment, with equal clocks and delays.
// Only random timeouts can prevent split votes (§3.4).
func (c *campaign) tryPowerCut(lead, _ *Node) {
	for _, n := range c.Nodes {
		n.Crash()
	}
	c.Net.MinDelay, c.Net.MaxDelay = Tick/4, Tick/4
	for _, n := range c.Nodes {
		n.SetClock(1000)
		n.Start()
	}
	c.commits(lead, c.anElection())
}

// tryRestart: a proposal on a device that has just started is committed in the
// same term, although the leader remembers the proposal numbers from before the
// restart.
func (c *campaign) tryRestart(lead, other *Node) {
	for range 3 {
		c.commits(other, c.real(4*ElectionTicks))
	}
	term := lead.Status().Term
	other.Crash()
	other.Start()
	c.commits(other, c.anElection())
	if c.majorityWithout(1) && !lead.leads(term) {
		c.violate("one fault costs no leader", "%s: %v leads no more", c.trial, lead)
	}
}

// majorityWithout reports whether a majority remains without n voters.
func (c *campaign) majorityWithout(n int) bool {
	conf := c.Nodes[0].Status().Config
	if lead := c.Leader(); lead != nil {
		conf = lead.Status().Config
	}
	return conf.Voters()-n >= conf.Quorum()
}

// tryTransfer: proposals wait during a transfer of leadership. Otherwise the
// successor would never have the whole log (§3.10).
func (c *campaign) tryTransfer(lead, other *Node) {
	c.Net.MinDelay, c.Net.MaxDelay = Tick/2, Tick
	const tries = 5 // a transfer takes a few round trips, and ends in time if it fails
	period := Time(c.real(2*ElectionTicks)) * Tick
	if p := c.profile; !p.tiny && p.piece == 0 && !(p.tight && p.snapshots) { // otherwise the successor would never catch up
		c.load(tries * c.real(2*ElectionTicks))
	}
	next := c.clock.now + 2*Tick
	c.within(tries*c.real(2*ElectionTicks), other.String()+" leads", func() bool {
		if c.clock.now >= next {
			next = c.clock.now + period
			_ = c.Transfer(lead.Index, other.Index)
		}
		return other.core.Role() == raft.Leader
	})
}

func (c *campaign) tryCrash(lead, other *Node) {
	lead.Crash()
	c.commits(other, c.anElection())
}

// tryDeafLeader: the leader hears no other node, but its heartbeats prevent
// elections. So it must step down by itself (CheckQuorum, §6.2).
func (c *campaign) tryDeafLeader(lead, other *Node) {
	c.cut(lead, true, false)
	c.commits(other, c.real(2*ElectionTicks)+c.anElection())
}

func (c *campaign) tryMuteLeader(lead, other *Node) {
	c.cut(lead, false, true)
	c.commits(other, c.real(2*ElectionTicks)+c.anElection())
}

// trySuspended: a leader was suspended for long, and learners still follow it.
// It does not know its successor yet. It must not answer a read.
func (c *campaign) trySuspended(lead, other *Node) {
	c.cut(lead, true, true)
	conf := lead.Status().Config
	for _, m := range conf.Members {
		if n := c.node(m.ID); m.Role != raft.Voter {
			c.cut(n, true, true)
			delete(c.Net.cut, link{n.Index, lead.Index})
			delete(c.Net.cut, link{lead.Index, n.Index})
		}
	}
	ticks := c.real(2*ElectionTicks) + c.anElection()
	lead.Pause(ticks)
	c.After(ticks, func() {
		if r := c.Read(lead.Index); r != nil {
			c.reads = append(c.reads, r)
		}
	})
	c.commits(other, ticks)
	c.RunUntil(ticks, func() bool { return lead.paused < c.clock.now })
	c.RunFor(ElectionTicks)
}

// tryLeaderDisk: the leader's disk hangs. The leader commits entries until too
// many are unsaved. Then another device leads.
func (c *campaign) tryLeaderDisk(lead, other *Node) {
	lead.Disk.Stick()
	c.load(c.real(2 * ElectionTicks))
	c.RunFor(c.real(2 * ElectionTicks))
	c.commits(other, c.real(StallTicks+2*ElectionTicks)+c.anElection())
}

// tryZombie: a leader that cannot commit stays while the disks of a majority hang.
// It also stays when one of these voters is lost, because the rest is no quorum.
func (c *campaign) tryZombie(lead, _ *Node) {
	conf := lead.Status().Config
	stuck := 0
	var last *Node
	for _, m := range conf.Members {
		if n := c.node(m.ID); m.Role == raft.Voter && n != lead && stuck <= conf.Voters()-conf.Quorum() {
			n.Disk.Stick()
			stuck++
			last = n
		}
	}
	c.Propose(lead.Index, nil)
	c.undisturbed(lead, c.real(StallTicks+2*c.profile.heartbeat()))
	c.cut(last, true, true)
	c.undisturbed(lead, c.real(StallTicks+ElectionTicks+4*c.profile.heartbeat()))
}

// tryAway: a device that was away disturbs no other one when it returns
// (PreVote, §9.6).
func (c *campaign) tryAway(lead, other *Node) {
	c.cut(other, true, true)
	c.commits(lead, c.real(2*ElectionTicks))
	c.undisturbed(lead, c.real(6*ElectionTicks))
	c.commits(lead, c.real(2*ElectionTicks))
	c.tracef("--- %v comes back ---", other)
	c.Net.Repair()
	c.undisturbed(lead, c.real(4*ElectionTicks))
	c.commits(other, c.real(4*ElectionTicks))
}

// tryDeafVoter: one voter cannot hear the leader, but the others can (§4.2.3).
func (c *campaign) tryDeafVoter(lead, other *Node) {
	c.Net.Cut(lead.Index, other.Index)
	c.undisturbed(lead, c.real(6*ElectionTicks))
	c.commits(lead, c.real(2*ElectionTicks))
}

func (c *campaign) tryMuteVoter(lead, other *Node) {
	c.Net.Cut(other.Index, lead.Index)
	c.undisturbed(lead, c.real(4*ElectionTicks))
	c.commits(lead, c.real(2*ElectionTicks))
}

// tryVoterDisk: a stuck disk on a minority of devices has no effect, not even
// for the clients of its device.
func (c *campaign) tryVoterDisk(lead, other *Node) {
	other.Disk.Stick()
	c.load(ElectionTicks)
	c.undisturbed(lead, c.real(4*ElectionTicks))
	c.commits(lead, c.real(2*ElectionTicks))
}

// tryTransferToNobody: a transfer to a device that is off ends by itself.
func (c *campaign) tryTransferToNobody(lead, other *Node) {
	c.RunFor(2 * c.profile.heartbeat()) // until the leader has heard the device
	c.cut(other, true, true)
	if err := c.Transfer(lead.Index, other.Index); err != nil {
		c.violate("transfer", "%s: %v", c.trial, err)
	}
	term := lead.Status().Term
	c.commits(lead, c.real(4*ElectionTicks))
	if !lead.leads(term) {
		c.violate("one fault costs no leader", "%s: it ended the leadership of %v in term %d", c.trial, lead, term)
	}
}

// tryRemoval: a removed device that does not know its removal disturbs no other
// one, and learns of it (§4.2.3).
func (c *campaign) tryRemoval(lead, other *Node) {
	c.cut(other, true, true)
	c.within(c.real(2*ElectionTicks), "its removal begins, perhaps after another got its vote", func() bool {
		return c.Change(lead.Index, raft.Change{Kind: raft.Remove, ID: other.ID}) == nil
	})
	c.commits(lead, c.real(2*ElectionTicks))
	c.undisturbed(lead, c.real(4*ElectionTicks))
	c.Net.Repair()
	c.undisturbed(lead, c.real(4*ElectionTicks))
	if c.Failed() == nil && !other.core.Removed() {
		c.violate("the removed learn of it", "%v was removed long ago, can reach all others, and does not know", other)
	}
}

// tryWill: a follower that hears of the leader's end does not wait for an
// election timeout.
func (c *campaign) tryWill(lead, other *Node) {
	lead.Crash()
	c.RunFor(1) // the last messages of the leader arrive first
	for i := range c.Nodes {
		if i != lead.Index {
			c.Suspect(i, lead.Index)
		}
	}
	c.within(c.real(ElectionTicks-2), "somebody campaigns", func() bool {
		for _, n := range c.Nodes {
			if n.core != nil && n.core.Role() != raft.Follower {
				return true
			}
		}
		return false
	})
	c.commits(other, c.anElection())
}

// tryLies: a false report that the leader is gone ends no leadership while the
// leader is heard. The check is skipped for very inaccurate clocks, because they
// make two heartbeats seem far apart.
func (c *campaign) tryLies(lead, other *Node) {
	const ticks = 6 * ElectionTicks
	for t := range ticks {
		c.After(t, func() {
			if c.trial == "" {
				return
			}
			for i := range c.Nodes {
				c.Suspect(i, lead.Index)
			}
		})
	}
	if c.profile.skew <= 100 {
		c.undisturbed(lead, ticks)
	}
	c.commits(other, c.anElection())
}
