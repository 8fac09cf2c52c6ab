package rafttest

import "github.com/edgeraft/edgeraft/raft"

// memberTrials are trials of membership changes. They have their own random
// stream.
var memberTrials = []trial{
	{"the leader loses its vote", 2, (*campaign).tryLeaderLeaves},
	{"voters are removed beside a dead one", 3, (*campaign).tryRemovalBesideTheDead},
}

// membersSeed is the seed offset of this random stream.
const membersSeed = 0x6d656d62

// departure returns a change that removes or demotes a member.
func (c *campaign) departure(id raft.NodeID) raft.Change {
	return raft.Change{Kind: []raft.ChangeKind{raft.Demote, raft.Remove}[c.rng.Intn(2)], ID: id}
}

// tryLeaderLeaves: the successor leads before an election timeout could have
// passed (§3.10). A removed leader knows its removal, also after a restart
// (§4.2.3).
func (c *campaign) tryLeaderLeaves(lead, _ *Node) {
	change := c.departure(lead.ID)
	c.within(c.real(4*ElectionTicks), "its departure begins, perhaps after another got its vote", func() bool {
		return c.Change(lead.Index, change) == nil
	})
	c.within(c.real(2*ElectionTicks), "its departure is committed", func() bool {
		s := lead.Status()
		return !s.Config.IsVoter(lead.ID) && s.ConfigIndex <= s.Commit
	})
	c.within(ElectionTicks/2, "its successor leads", func() bool {
		now := c.Leader()
		return now != nil && now != lead
	})
	if change.Kind != raft.Remove {
		return
	}
	for range 2 {
		c.within(c.real(8*ElectionTicks), lead.String()+" knows that it was removed", func() bool { return lead.core.Removed() })
		lead.Crash()
		lead.Start()
	}
}

// tryRemovalBesideTheDead: while one voter is dead, an operator tries to remove
// further ones. A majority of the remaining voters must be alive, and commit
// entries.
func (c *campaign) tryRemovalBesideTheDead(lead, other *Node) {
	other.Crash()
	c.RunFor(c.real(3 * c.profile.heartbeat()))
	for range 4 {
		if lead = c.Leader(); lead != nil {
			members := lead.Status().Config.Members
			if m := members[c.rng.Intn(len(members))]; m.ID != other.ID {
				_ = c.Change(lead.Index, c.departure(m.ID)) // refused if too few voters would be left
			}
		}
		c.RunFor(c.real(2 * c.profile.heartbeat()))
	}
	before, next := c.check.committed.last(), c.clock.now
	c.within(c.anElection(), "the others commit something", func() bool {
		if lead = c.Leader(); lead != nil && c.clock.now >= next {
			next = c.clock.now + ElectionTicks*Tick
			c.ops = append(c.ops, c.Propose(lead.Index, nil))
		}
		return c.check.committed.last() > before
	})
}
