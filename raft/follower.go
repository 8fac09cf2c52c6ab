package raft

// follower waits for a leader (§3.3). Learners, devices without a cluster and
// removed devices are followers that never campaign.
type follower struct{}

func (follower) enter(*Core) {}

// tick ends the wait for a silent leader. A device that may not campaign also
// forgets the leader, because its status, its clients and its Join messages
// depend on that.
func (follower) tick(c *Core) {
	switch {
	case c.voting():
	case c.elapsed < c.timeout:
		if c.leader != "" && c.elapsed >= c.nextQuestion() {
			c.askLeader()
		}
	case c.mayCampaign():
		if c.leader != "" {
			c.watch.lost = c.hard.Term
		}
		c.become(PreCandidate, c.hard.Term, "")
	case c.leader != "":
		c.become(Follower, c.hard.Term, "")
	}
}

func (follower) step(c *Core, m Message) error {
	if _, ok := m.Body.(TimeoutNow); ok {
		c.receiveTimeoutNow(m)
	}
	return nil // all other messages are late, or for an earlier leadership of this device
}

// saved acknowledges the entries that have become durable.
func (follower) saved(c *Core, advanced bool) {
	if advanced && c.leader != "" && c.verified > 0 {
		c.send(c.leader, c.appendAnswer())
	}
}
