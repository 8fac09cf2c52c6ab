package raft

import (
	"fmt"
	"slices"
)

// How a member catches up while the log grows.
//
// A member that receives a snapshot needs the entries after that snapshot. If the leader dropped those entries with its
// next snapshot, the member would get one snapshot after the other. So the leader keeps the entries until the member
// has them, and its log may exceed MaxLogBytes by the size of the member's snapshot.
//
// That room is enough only if less is written than is transferred. So each byte that the member confirms earns the
// writers half a byte of credit, and large commands wait while the credit is used up. Small commands never wait,
// because a failover depends on them. A member without progress for an election timeout holds up no writer.

const (
	// Writers may run ahead of a member by MaxLogBytes/creditShare.
	creditShare = 8
	// A command is small up to MaxAppendBytes/smallShare, which is 1 KiB by default.
	smallShare = 16
)

// catchUp is what a leader knows of a member from the start of its snapshot until the member has caught up.
type catchUp struct {
	// snapshotBytes is the size of the member's snapshot, or 0 if the member is not catching up.
	snapshotBytes int
	// spent is the number of bytes by which the writers are ahead. appendCommand raises it, and earn lowers it.
	spent int
	// movingFor is the number of ticks until the member counts as stuck. earn resets it.
	movingFor int
}

// delayedCommand is a command that a leader has accepted, and not appended yet. It is
// lost with the leadership, like an entry that no other member has.
type delayedCommand struct {
	ForwardedProposal
	from NodeID
	// window is the seqWindow of the sender's boot, or nil if the leader itself is the sender.
	window *seqWindow
}

// needsAfter returns the index after which a living member that catches up needs
// the entries. ok is false for other members, and if the entries are gone.
func (c *Core) needsAfter(p *progress) (i Index, ok bool) {
	i = p.arrived
	if p.sending != nil {
		i = p.sending.Index
	}
	return i, p.catchUp.snapshotBytes > 0 && c.alive(p) && i >= c.log.base
}

// keepForCatchUp returns the index up to which the log may be dropped, given that no other member needs the entries up
// to i.
func (c *Core) keepForCatchUp(i Index) Index {
	keep := i
	for _, p := range c.lead.peers {
		after, ok := c.needsAfter(p)
		switch {
		// The usual trail has all entries that the member needs, so the member has caught up.
		case ok && p.sending == nil && after >= c.trail(i):
			p.catchUp = catchUp{}
		// Entries are kept only while half of MaxLogBytes stays free for the writes until the next snapshot.
		case ok && sizeOf(c.log.from(after)) <= c.cfg.MaxLogBytes/2+p.catchUp.snapshotBytes:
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
			most = max(most, p.catchUp.snapshotBytes)
		}
	}
	return most
}

func (c *Core) logFull() bool {
	return c.log.bytes > c.cfg.MaxLogBytes && c.log.bytes-c.catchUpBytes() > c.cfg.MaxLogBytes
}

// earn notes that a member has confirmed further bytes of a snapshot or of entries.
func (c *Core) earn(p *progress, bytes int) {
	p.catchUp.spent = max(p.catchUp.spent-(bytes+1)/2, 0)
	p.catchUp.movingFor = c.cfg.ElectionTicks
}

// earnEntries notes that a member has confirmed the entries up to i.
func (c *Core) earnEntries(p *progress, i Index) {
	if from := max(p.arrived, c.log.base); p.catchUp.snapshotBytes > 0 && i > from {
		c.earn(p, sizeOf(c.log.from(from)[:i-from]))
	}
}

// checkCatchUps counts down the time until a member without progress is stuck. It is called once in each heartbeat
// interval.
func (c *Core) checkCatchUps() {
	for _, p := range c.lead.peers {
		p.catchUp.movingFor = max(p.catchUp.movingFor-c.cfg.HeartbeatTicks, 0)
	}
}

// paces reports whether writers have to keep pace with a member.
func (c *Core) paces(p *progress) bool {
	return p.catchUp.movingFor > 0 && p.arrived < c.snapshotIndex()
}

func (c *Core) hasCredit() bool {
	for _, p := range c.lead.peers {
		if c.paces(p) && p.catchUp.spent >= c.cfg.MaxLogBytes/creditShare {
			return false
		}
	}
	return true
}

// takeCommand appends a command, or delays a large one. It refuses a large command while more than MaxPendingBytes are
// delayed.
func (c *Core) takeCommand(from NodeID, p ForwardedProposal) error {
	l := &c.lead
	if len(p.Data) <= c.cfg.MaxAppendBytes/smallShare || (len(l.delayed) == 0 && c.hasCredit()) {
		c.appendCommand(p)
		return nil
	}
	if l.delayedBytes > c.cfg.MaxPendingBytes {
		return fmt.Errorf("propose: commands wait for a member that catches up: %w", ErrBusy)
	}
	l.delayed = append(l.delayed, delayedCommand{p, from, l.seen[from]})
	l.delayedBytes += len(p.Data)
	return nil
}

// appendDelayed appends the commands that need not wait any longer.
func (c *Core) appendDelayed() {
	l := &c.lead
	for len(l.delayed) > 0 && c.hasCredit() && !c.Transferring() && !c.logFull() && !c.diskBehind() {
		next := l.delayed[0]
		l.delayed = slices.Delete(l.delayed, 0, 1)
		l.delayedBytes -= len(next.Data)
		// The command is dropped if its sender has restarted since, because it must not follow the commands of the new
		// boot.
		if next.window == l.seen[next.from] {
			c.appendCommand(next.ForwardedProposal)
		}
	}
}

// appendCommand appends a command at the expense of the credit.
func (c *Core) appendCommand(command ForwardedProposal) {
	e := Entry{Kind: EntryCommand, ID: command.ID, Data: command.Data}
	for _, p := range c.lead.peers {
		if c.paces(p) {
			// The debt is limited, so that large commands do not wait long after many small commands.
			p.catchUp.spent = min(p.catchUp.spent, 2*(c.cfg.MaxLogBytes/creditShare)) + e.Size()
		}
	}
	c.appendAsLeader(e)
}
