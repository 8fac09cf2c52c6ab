package raft

// behindElections is the lag, in election timeouts, beyond which a device counts as behind. It counts as
// current again below one election timeout, so that the judgement does not flap.
const behindElections = 4

// lag measures how long a follower takes to reach a commit index of its leader. A read on this device
// waits as long.
type lag struct {
	goal  Index // a commit index of a leader
	ticks int   // with a leader, while goal was not reached
	// current is false from the start until the device has caught up, and again while it is behind.
	current bool
	behind  int // ticks of waiting, since current became false
}

// measureLag starts the next measurement if the last goal is reached. The leader's commit index must
// be known.
func (c *Core) measureLag() {
	l := &c.lag
	if c.commit < l.goal {
		return
	}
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
