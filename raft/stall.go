package raft

// When a leader that commits nothing stays in office.
//
// A leader serves reads without any disk, but an election needs the disks of a quorum. So a leader that steps down
// while no quorum can write gains nothing, and ends all leases.
//
// A silent voter may be dead, or only cut off from the leader, and the leader cannot tell which. If the other voters
// would be a quorum together with the silent voters, the leader takes a recess after each StallTicks: it keeps its role
// and term, but sends no heartbeats to the voters whose disks may work. Those voters lose the leader and ask for
// pre-votes (§9.6). If they are a quorum, they elect a new leader. Otherwise no term changes, and they follow the
// leader again after the recess. Voters with stalled disks still get heartbeats, so they grant no pre-vote for an
// election that would wait for their disks.
//
// To the other members a recess looks like a loss of packets, so it does not affect safety. Reads wait for the end of
// the recess.

// waitsForDisk reports whether a leader refuses commands until its own disk has written. A snapshot drops only
// durable entries, so a small log is full before MaxUnsavedBytes is reached.
func (c *Core) waitsForDisk() bool {
	return c.diskBehind() || (c.logFull() && c.log.stable < c.log.last())
}

// mayStore reports whether a member might store the next entry. The disk of a
// silent member is unknown.
func (c *Core) mayStore(p *progress) bool { return !c.alive(p) || !p.writing || p.match > c.commit }

// majorityStalled reports whether every quorum has a voter that is silent or waits
// for its disk.
func (c *Core) majorityStalled() bool {
	able := c.countOthers(func(p *progress) bool { return c.alive(p) && c.mayStore(p) })
	if c.log.stable > c.commit && c.conf().IsVoter(c.cfg.ID) {
		able++
	}
	return able < c.conf().Quorum() && !c.store.short
}

// othersMayCommit reports whether a quorum without this leader might have working
// disks.
func (c *Core) othersMayCommit() bool { return c.countOthers(c.mayStore) >= c.conf().Quorum() }

// countOthers counts the voters for which fits returns true, without the leader itself.
func (c *Core) countOthers(fits func(*progress) bool) int {
	n := c.count(c.conf(), fits)
	if c.conf().IsVoter(c.cfg.ID) {
		n--
	}
	return n
}

// recessTicks returns the length of a recess: the longest lossTicks of a follower,
// and time for its turn and a few pre-votes.
func (c *Core) recessTicks() int { return c.cfg.ElectionTicks + 5*c.questionTicks() }

// tickRecess counts down a recess, and ends it with a heartbeat. StallTicks count anew from the end of the recess.
func (c *Core) tickRecess() {
	if l := &c.lead; l.recess > 0 {
		l.recess--
		l.sinceCommit = 0
		l.announce = l.announce || l.recess == 0
	}
}
