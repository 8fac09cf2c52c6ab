package raft

// A leader that gathers appends commands to its log as usual, but neither saves nor sends them yet. They later leave in
// one Save and one AppendRequest, so that every member stores them with one flush. To Raft, gathering looks like a slow
// disk and a slow network, so it does not affect safety. Heartbeats, reads and commit notices do not wait.

// Backlog describes the uncommitted end of a leader's log.
type Backlog struct {
	Commit Index
	// Released is the last entry that may be saved and sent.
	Released Index
	Last     Index
	// Large means that the entries after Commit do not fit into one AppendRequest.
	Large bool
}

// Backlog returns the backlog of a leader. ok is false on other devices.
func (c *Core) Backlog() (b Backlog, ok bool) {
	if c.role != Leader {
		return b, false
	}
	return Backlog{
		Commit:   c.commit,
		Released: c.released(),
		Last:     c.log.last(),
		Large:    c.lead.pending > c.cfg.MaxAppendBytes,
	}, true
}

// Gather makes a leader hold back the commands that it appends from now on, until Release is called. The caller must
// limit that time. A membership change, a leadership transfer, SaveCommit and the end of the leadership also release
// the commands.
func (c *Core) Gather() {
	if c.role == Leader && !c.lead.gathering && !c.Transferring() {
		c.lead.gathering = true
		c.lead.gatherAfter = c.log.last()
	}
}

// Release ends Gather. The next Ready saves and sends the gathered commands.
func (c *Core) Release() { c.lead.gathering = false }

// released returns the last entry that may be saved and sent.
func (c *Core) released() Index {
	if c.role == Leader && c.lead.gathering {
		return c.lead.gatherAfter
	}
	return c.log.last()
}
