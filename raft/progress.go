package raft

import (
	"fmt"
	"slices"
)

// progress is a leader's knowledge of another member's log (§3.5).
type progress struct {
	match Index // last entry that is durable there and equal to the leader's entry
	next  Index // the next entry to send
	// probing: the last common entry is unknown, so the leader sends one request at
	// a time. Otherwise it sends further requests without waiting for answers
	// (§10.2.1).
	probing bool
	waiting bool      // a probe with entries has no answer yet
	flight  []request // without an answer, the oldest first
	// window is the largest number of requests in flight. It is 1 after a loss of
	// entries, and doubles as entries arrive. With a fixed window, a member that
	// drops entries, because of its network or its disk, would get the whole window
	// again with every answer.
	window  int
	arrived Index  // highest index that the member has reported as received
	short   bool   // the member has reported a full disk
	writing bool   // by its last answer, entries wait for its disk
	silent  int    // ticks since its last message
	readAck uint64 // newest read round that it confirmed
	// freshUntil is the time of the leader's own clock until which the member's last
	// answer counts as a sign of a quorum.
	freshUntil Time
	// sending is the snapshot that the member receives, nil while it receives
	// entries. sent is the number of bytes that it has. sinceSent counts the ticks
	// for which pieces have been in flight without progress.
	sending   *Snapshot
	sent      int
	sinceSent int
	offered   int // end of the pieces in flight
	confirmed int // bytes that it has confirmed lately (hasRoomForPiece)
	catchUp   catchUp
	waited    patience
	// commitSent is the last commit index sent to the member.
	commitSent Index
}

// request is an AppendRequest with entries.
type request struct {
	last  Index // last entry
	bytes int   // size of the entries
}

// hasRoom reports whether the limits allow one more request with entries.
func (p *progress) hasRoom(maxBytes int) bool {
	bytes := 0
	for _, r := range p.flight {
		bytes += r.bytes
	}
	return len(p.flight) == 0 || len(p.flight) < p.window && bytes < maxBytes
}

// replicateAll sends every other member its missing entries, as far as its
// window allows. A pending heartbeat or read round goes to all members, even if
// they lack nothing. Entries also count as a heartbeat: if every member gets
// some, the next heartbeat is postponed.
func (c *Core) replicateAll() {
	announce := c.lead.announce
	c.lead.announce = false
	heard := true
	for _, m := range c.conf().Members {
		if p := c.lead.peers[m.ID]; p != nil {
			next := p.next
			c.replicate(m.ID, p, announce)
			heard = heard && (announce || p.next > next)
		}
	}
	if heard {
		c.lead.sinceHeartbeat = 0
	}
}

func (c *Core) replicate(to NodeID, p *progress, announce bool) {
	if c.lead.recess > 0 && c.mayStore(p) {
		return
	}
	if p.next <= c.log.base {
		c.sendSnapshot(to, p, announce)
		return
	}
	if p.sending != nil {
		p.sending, p.waiting = nil, false
	}
	for {
		var es []Entry
		// A probe has entries only once. Until the member answers, it gets only
		// heartbeats after that, because it may be off.
		if !p.probing && p.hasRoom(c.cfg.MaxInflightBytes) || p.probing && !p.waiting {
			es = c.log.slice(p.next, c.released(), c.cfg.MaxAppendBytes)
		}
		if len(es) == 0 && !announce {
			if p.commitSent < c.commit && !p.probing {
				c.send(to, CommitNotice{Commit: c.commit})
				p.commitSent = c.commit
			}
			return
		}
		news := p.commitSent < c.commit || p.readAck < c.lead.round
		c.sendAs(to, AppendRequest{
			PrevIndex: p.next - 1, PrevTerm: c.log.term(p.next - 1),
			Entries: es, Commit: c.commit, Read: c.lead.round, Clock: c.ClusterTime(),
		}, len(es) > 0 || news)
		p.commitSent = c.commit
		p.waiting = p.probing
		if len(es) == 0 || p.probing {
			return
		}
		p.next += Index(len(es))
		p.flight = append(p.flight, request{p.next - 1, sizeOf(es)})
		announce = false
	}
}

func (c *Core) receiveAppendResponse(m Message, b AppendResponse) error {
	p := c.lead.peers[m.From]
	if p == nil {
		return nil // removed since
	}
	if b.Diverged {
		return nil // the member stays silent, because no quorum may count on it
	}
	if max(b.Match, b.Received) > c.log.last() || b.Read > c.lead.round {
		return fmt.Errorf("append response from %s beyond the end of the log: %w", m.From, ErrUnexpected)
	}
	p.silent, p.short = 0, b.Short
	p.waited = 0
	p.writing = b.Received > b.Match
	c.noteAnswer(p)
	c.lead.anyShort = c.lead.anyShort || b.Short
	p.readAck = max(p.readAck, b.Read)
	c.releaseReads()
	arrived := max(b.Match, b.Received)
	c.earnEntries(p, arrived)
	if arrived > p.arrived || b.Match > p.match {
		p.arrived = max(p.arrived, arrived)
		p.window = min(2*p.window, c.cfg.MaxInflight)
	}
	p.flight = slices.DeleteFunc(p.flight, func(r request) bool { return r.last <= arrived })
	if b.Match > p.match {
		p.match = b.Match
		p.next = max(p.next, p.match+1)
		c.advanceCommit()
	}
	if m.From == c.lead.successor {
		c.handOver()
	}
	if b.Rejected {
		// A member that rejects the newest request, and had acknowledged all before it, has lost entries: its storage is
		// volatile, or its card has lost a write. If the rejection is only late, some entries are sent twice.
		if b.Prev == p.match && b.Prev == p.next-1 {
			p.match = 0
			p.arrived = 0
		}
		c.backUp(p, b)
		return nil
	}
	if p.sending != nil && arrived >= p.sending.Index {
		// The member has the snapshot, but perhaps not on disk, because its disk is
		// slow or full. The entries after the snapshot need not wait for that.
		p.next, p.sending = max(p.next, arrived+1), nil
	}
	if p.sending != nil && p.next <= c.log.base {
		c.repeatPiece(p)
		return nil
	}
	if p.probing {
		if arrived < p.next-1 {
			return nil // the answer to a heartbeat that has overtaken the probe, which may still arrive
		}
		p.next = arrived + 1 // the entries of the probe may still wait for the member's disk
	}
	p.probing, p.waiting = false, false
	return nil
}

// backUp moves next to an earlier index, with at most one step per term (§3.5).
// It ignores rejections of older requests.
func (c *Core) backUp(p *progress, b AppendResponse) {
	if b.Prev <= p.match || b.Prev >= p.next || p.probing && b.Prev != p.next-1 {
		return
	}
	next := b.ConflictIndex
	if b.ConflictTerm != 0 {
		// The logs may agree on this leader's last entry of the conflicting term, if
		// it has one.
		i := b.Prev
		for i > p.match && c.log.term(i) > b.ConflictTerm {
			i--
		}
		if c.log.term(i) == b.ConflictTerm {
			next = i + 1
		}
	}
	p.next = max(min(next, b.Prev), p.match+1)
	p.probing, p.waiting = true, false
	p.flight, p.window = nil, 1
}
