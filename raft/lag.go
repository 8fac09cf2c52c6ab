package raft

// behindElections is the lag, in election timeouts, beyond which a device counts as behind. The device counts as
// current again only below one election timeout, so that the result does not flap.
const behindElections = 4

// lag measures how long a follower takes to reach a commit index of its leader. A read on this device
// waits as long.
type lag struct {
	// goal is the leader's commit index at the start of the measurement.
	goal Index
	// ticks counts the ticks in which the device had a leader, and had not reached goal.
	ticks int
	// current is false from the start until the device has caught up, and again while it is behind.
	current bool
	// behind counts the ticks of waiting since current became false.
	behind int
}

// measureLag starts the next measurement if the last goal is reached. The leader's commit index must
// be known.
func (c *Core) measureLag() {
	l := &c.lag
	if c.commit < l.goal {
		return
	}
	// A device is current if it has everything, or if it has reached the last goal within an election timeout.
	if c.commit >= c.leaderCommit || (l.goal > 0 && l.ticks < c.cfg.ElectionTicks) {
		*l = lag{current: true}
	}
	l.goal = c.leaderCommit
	l.ticks = 0
}

func (c *Core) tickLag() {
	l := &c.lag
	if c.leader == "" || c.commit >= l.goal {
		return
	}
	l.ticks++
	if !l.current {
		l.behind++
	} else if l.ticks >= behindElections*c.cfg.ElectionTicks {
		l.current = false
		l.behind = l.ticks
	}
}
