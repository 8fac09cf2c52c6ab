package rafttest

import "github.com/edgeraft/edgeraft/raft"

// A cheap card may lose its last durable writes in a power cut. Raft assumes that this never happens (§3.8), so
// the fault has limits:
//   - The term and the vote stay. Otherwise a term could have two leaders.
//   - Configurations stay. Under an earlier one, the device may be a quorum by itself.
//   - Only committed entries are lost. Otherwise the leader would commit them with too few copies.
//   - A quorum of the other voters has them, or no election follows.

// forgetSeed gives forgetful disks their own random stream.
const forgetSeed = 0x666f7267

// mostForgotten is the largest number of entries that a disk loses at a time.
const mostForgotten = 12

// forgettable returns the number of entries that the disk may lose if no election follows.
func (d *Disk) forgettable() int {
	last := d.entries.last()
	have, _ := d.entries.digest(last)
	if want, ok := d.cluster.check.committed.digest(last); !ok || have != want {
		return 0
	}
	return int(last - d.entries.config)
}

// forget drops the last entries from the disk of a node that is down, and a snapshot that covers any of them.
func (d *Disk) forget(entries int) {
	last := d.entries.last()
	keep := last - raft.Index(entries)
	if d.forgotten == nil {
		d.forgotten = map[raft.Term]raft.Index{}
	}
	d.forgotten[d.state.Term] = max(d.forgotten[d.state.Term], last)
	d.entries.cut(keep + 1)
	d.state.Commit = min(d.state.Commit, keep)
	if d.snapshot != nil && d.snapshot.Index > keep {
		d.snapshot = nil
		d.first = 1
	}
	d.cluster.tracef("the disk of %v FORGETS entries %d to %d", d.node, keep+1, last)
}

// vouched returns the log that the leader of a term may count as stored on this disk. It includes entries that
// were forgotten in that term, because a late acknowledgement may still report them.
func (d *Disk) vouched(term raft.Term) history {
	last := d.forgotten[term]
	if last <= d.entries.last() {
		return d.entries
	}
	committed := &d.cluster.check.committed
	return history{entries: committed.entries[:last], digests: committed.digests[:last]}
}

// dispensable reports whether a quorum of voters has all committed entries without n.
func (k *checker) dispensable(n *Node) bool {
	if k.committed.config == 0 {
		return false
	}
	conf := k.committed.entries[k.committed.config-1].Config
	last := k.committed.last()
	digest, _ := k.committed.digest(last)
	others := k.holders(conf, last, digest)
	if conf.IsVoter(n.ID) && n.Disk.entries.last() >= last {
		others--
	}
	return others >= conf.Quorum()
}

// forgetSome lets the disk of a node that is down lose some entries, if it may lose any.
func (c *campaign) forgetSome(n *Node, rng *Rand) {
	if most := min(n.Disk.forgettable(), mostForgotten); most > 0 {
		n.Disk.forget(1 + rng.Intn(most))
	}
}

// planForgetting cuts the power of single nodes. Elections may follow, so only a dispensable disk loses entries.
func (c *campaign) planForgetting(rng *Rand) {
	c.clock.after(rng.Between(Tick, 60*Tick), func() {
		if c.ending {
			return
		}
		if n := c.Nodes[rng.Intn(len(c.Nodes))]; n.Up() && c.check.dispensable(n) {
			c.res.Faults++
			n.Crash()
			c.forgetSome(n, rng)
			c.After(rng.Intn(ElectionTicks), n.Start)
		}
		c.planForgetting(rng)
	})
}

// forgetTrials are the trials with a forgetful disk.
var forgetTrials = []trial{
	{"a member forgets its last writes", 1, (*campaign).tryForgetful},
	{"a voter that every commit needs forgets its last writes", 2, (*campaign).tryNeededForgetful},
}

// tryForgetful lets a voter or a learner forget entries.
func (c *campaign) tryForgetful(lead, _ *Node) {
	members := lead.Status().Config.Members
	if n := c.node(members[c.rng.Intn(len(members))].ID); n != lead {
		c.forgetAndCatchUp(lead, n)
	}
}

// tryNeededForgetful stops as many voters as a quorum can spare, so the leader may have the only other copy.
func (c *campaign) tryNeededForgetful(lead, other *Node) {
	conf := lead.Status().Config
	spare := conf.Voters() - conf.Quorum()
	for _, m := range conf.Members {
		if n := c.node(m.ID); m.Role == raft.Voter && n != lead && n != other && spare > 0 {
			n.Crash()
			spare--
		}
	}
	c.forgetAndCatchUp(lead, other)
}

// forgetAndCatchUp checks that n gets its lost entries back without an election, and then serves its clients.
func (c *campaign) forgetAndCatchUp(lead, n *Node) {
	term := lead.Status().Term
	for range 1 + c.rng.Intn(4) {
		c.applies(n, c.real(4*ElectionTicks))
	}
	if c.profile.snapshots && c.rng.Chance(500) {
		c.TakeSnapshot(n.Index)
	}
	c.RunFor(c.real(c.profile.heartbeat())) // The leader gets the last acknowledgement.
	n.Crash()
	c.forgetSome(n, c.rng)
	for range c.rng.Intn(3) { // Without new entries, only a heartbeat can show the loss.
		c.ops = append(c.ops, c.Propose(lead.Index, nil))
	}
	n.Start()

	last := lead.Status().Last
	healed := func() bool { return n.Disk.entries.last() >= last && n.Status().Applied >= last }
	// With small requests, each entry takes a round trip.
	c.within(c.real(3*c.profile.heartbeat()+mostForgotten), n.String()+" has its entries again", func() bool {
		return healed() || lead.Status().First > n.Status().Last+1
	})
	c.within(c.real(ElectionTicks+c.profile.snapshotTicks()), n.String()+" has a snapshot of its entries", healed)
	read := c.Read(n.Index)
	c.within(c.real(ElectionTicks), n.String()+" serves a read", func() bool {
		return read.Done && read.Index <= n.Status().Applied
	})
	c.applies(n, c.real(2*ElectionTicks))
	if !lead.leads(term) {
		c.violate("one fault costs no leader", "%s: it ended the leadership of %v in term %d", c.trial, lead, term)
	}
}
