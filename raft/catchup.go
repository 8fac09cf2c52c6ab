package raft

// How a member catches up while the log grows.
//
// A member that receives a snapshot needs the entries after it. If the leader
// dropped them with its next snapshot, the member would get one snapshot after the
// other. So the leader keeps them until the member has them, and its log may
// exceed MaxLogBytes by the size of that snapshot. This is enough on every link
// that is faster than the writes, because less is written during the transfer than
// is transferred. Over a slower link the member could not stay current either.
//
// No writer waits for the member. Otherwise one slow device would delay all
// writes, including those of a failover.

// needsAfter returns the index after which a living member that catches up needs
// the entries. ok is false for other members, and if the entries are gone.
func (c *Core) needsAfter(p *progress) (i Index, ok bool) {
	i = p.arrived
	if p.sending != nil {
		i = p.sending.Index
	}
	return i, p.catchUpBytes > 0 && c.alive(p) && i >= c.log.base
}

// keepForCatchUp returns the index up to which the log may be dropped, if only
// members that catch up need entries up to i. Half of MaxLogBytes stays free for the
// writes until the next snapshot.
func (c *Core) keepForCatchUp(i Index) Index {
	keep := i
	for _, p := range c.lead.peers {
		after, ok := c.needsAfter(p)
		switch {
		case ok && p.sending == nil && after >= c.trail(i):
			p.catchUpBytes = 0
		case ok && sizeOf(c.log.from(after)) <= c.cfg.MaxLogBytes/2+p.catchUpBytes:
			keep = min(keep, after)
		}
	}
	return keep
}

// catchUpBytes returns the size by which the log may exceed MaxLogBytes.
func (c *Core) catchUpBytes() int {
	most := 0
	for _, p := range c.lead.peers {
		if after, ok := c.needsAfter(p); ok && after < c.snapshotIndex() {
			most = max(most, p.catchUpBytes)
		}
	}
	return most
}

func (c *Core) logFull() bool {
	return c.log.bytes > c.cfg.MaxLogBytes && c.log.bytes-c.catchUpBytes() > c.cfg.MaxLogBytes
}
