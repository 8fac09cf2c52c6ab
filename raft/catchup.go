package raft

import (
	"fmt"
	"slices"
)

// How a member catches up while the log grows.
//
// A member that receives a snapshot needs the entries after it. If the leader
// dropped them with its next snapshot, the member would get one snapshot after the
// other. So the leader keeps them until the member has them, and its log may
// exceed MaxLogBytes by the size of that snapshot.
//
// That is enough if less is written than is transferred. So each byte that the
// member confirms earns the writers half a byte, and large commands wait while that
// credit is used up. Small ones never wait, because a failover depends on them. A
// member without progress for an election timeout holds up no writer.

const (
	// creditShare is the part of MaxLogBytes that writers may run ahead.
	creditShare = 8
	// smallShare is the part of MaxAppendBytes up to which a command is small: 1 KiB by default.
	smallShare = 16
)

// catchUp is a leader's knowledge of a member from its snapshot until it has caught up.
type catchUp struct {
	snapshotBytes int // size of that snapshot; 0: the member does not catch up
	spent         int // bytes by which the writers are ahead
	movingFor     int // ticks until it counts as stuck
}

// delayedCommand is a command that a leader has accepted, and not appended yet. It is
// lost with the leadership, like an entry that no other member has.
type delayedCommand struct {
	ForwardedProposal
	from   NodeID
	window *seqWindow // of the sender's boot; nil for the leader itself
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

// keepForCatchUp returns the index up to which the log may be dropped, if only
// members that catch up need entries up to i. Half of MaxLogBytes stays free for the
// writes until the next snapshot.
func (c *Core) keepForCatchUp(i Index) Index {
	keep := i
	for _, p := range c.lead.peers {
		after, ok := c.needsAfter(p)
		switch {
		case ok && p.sending == nil && after >= c.trail(i):
			p.catchUp = catchUp{}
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

// earnEntries is earn for the entries up to i.
func (c *Core) earnEntries(p *progress, i Index) {
	if from := max(p.arrived, c.log.base); p.catchUp.snapshotBytes > 0 && i > from {
		c.earn(p, sizeOf(c.log.from(from)[:i-from]))
	}
}

// checkCatchUps is called once in each heartbeat interval.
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

// takeCommand appends a command, or lets it wait. At most MaxPendingBytes wait.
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

// appendDelayed appends the commands that need not wait any longer. It drops those of a
// sender that has restarted since, which must not follow the commands of its new boot.
func (c *Core) appendDelayed() {
	l := &c.lead
	for len(l.delayed) > 0 && c.hasCredit() && !c.Transferring() && !c.logFull() && !c.diskBehind() {
		next := l.delayed[0]
		l.delayed = slices.Delete(l.delayed, 0, 1)
		l.delayedBytes -= len(next.Data)
		if next.window == l.seen[next.from] {
			c.appendCommand(next.ForwardedProposal)
		}
	}
}

// appendCommand appends a command at the expense of the credit. The debt is limited, so
// that large commands do not wait long after many small ones.
func (c *Core) appendCommand(command ForwardedProposal) {
	e := Entry{Kind: EntryCommand, ID: command.ID, Data: command.Data}
	for _, p := range c.lead.peers {
		if c.paces(p) {
			p.catchUp.spent = min(p.catchUp.spent, 2*(c.cfg.MaxLogBytes/creditShare)) + e.Size()
		}
	}
	c.appendAsLeader(e)
}
