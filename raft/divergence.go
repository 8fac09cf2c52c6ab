package raft

import (
	"fmt"
	"slices"
)

// A device has diverged if it has committed an entry in whose place its cluster has committed another one. That takes
// a card that loses a flushed write, and an election before its device has the write again. The App has applied the
// lost entry, so only a snapshot or a new identity brings the device back.

// contradicts reports whether the log has another committed entry in the place of e.
func (c *Core) contradicts(e Entry) bool {
	return e.Index >= c.log.base && e.Index <= c.commit && c.log.term(e.Index) != e.Term
}

// firstContradiction returns the first index at which a request contradicts a committed entry.
func (c *Core) firstContradiction(b AppendRequest) (at Index, found bool) {
	if c.contradicts(Entry{Index: b.PrevIndex, Term: b.PrevTerm}) {
		return b.PrevIndex, true
	}
	if i := slices.IndexFunc(b.Entries, c.contradicts); i >= 0 {
		return b.Entries[i].Index, true
	}
	return 0, false
}

// receiveContradiction handles a request whose sender has another entry at a committed index. That proves no loss
// while the sender's entry is not committed, because a later leader may replace it. Nor does it if the same leader has
// confirmed this device's entry, because then the message is wrong.
func (c *Core) receiveContradiction(m Message, at, leaderCommit Index) error {
	if at > leaderCommit || at <= c.verified {
		return fmt.Errorf("message %T from %s contradicts a committed entry: %w", m.Body, m.From, ErrUnexpected)
	}
	c.diverged = at
	if c.role != Follower || c.leader != m.From {
		c.become(Follower, c.hard.Term, m.From)
	}
	c.heardLeader()
	// The answer carries this device's notice, so that the other devices name the cause too.
	c.send(m.From, AppendResponse{Diverged: true})
	return nil
}

// verify notes that the log agrees with the leader's up to an index.
func (c *Core) verify(upTo Index) {
	c.verified = max(c.verified, upTo)
	if c.verified >= c.diverged {
		c.diverged = 0
	}
}

// Diverged reports whether this device has applied an entry that its cluster has lost. Its state must not be read.
// A device that restarts finds that out again from its leader.
func (c *Core) Diverged() bool { return c.diverged != 0 }
