package raft

import "slices"

// readBootShift is the position of Config.Boot in the number of a read.
const readBootShift = 32

// localReads are the waiting reads of this device. They are numbered. An index
// that is fresh enough for one read is also fresh enough for all earlier ones,
// so one request to the leader covers all of them.
type localReads struct {
	want    uint64 // newest requested read
	got     uint64 // newest answered read
	renewal uint64 // newest read that counts as a sign of life
	since   int    // ticks since the last request to the leader
	done    []ReadDone
	// round is the newest read round that this device has confirmed as a follower
	// in this term.
	round uint64
}

// leaderRead is a read that the leader confirms, for itself or another member.
type leaderRead struct {
	from  NodeID
	seq   uint64
	index Index
	round uint64 // round to confirm; 0 until it is sent
}

// Read requests a linearizable read and returns its number. When Ready returns a
// ReadDone with this number or a higher one, the App must apply its Index first.
// Then its state includes every command that was acknowledged on any device
// before this call (§6.4). No clock is involved. Call Read once for a batch of
// waiting readers.
func (c *Core) Read() uint64 {
	c.reads.renewal = c.reads.want + 1
	return c.PlainRead()
}

// PlainRead is Read for a caller that renews no lease with the result. The leader
// need not count it as a sign of life (Config.AcceptRead).
func (c *Core) PlainRead() uint64 {
	c.reads.want++
	c.askRead()
	return c.reads.want
}

// PendingReads returns the number of requested reads without an answer.
func (c *Core) PendingReads() uint64 { return c.reads.want - c.reads.got }

func (c *Core) askRead() {
	c.reads.since = 0
	switch c.leader {
	case "":
	case c.cfg.ID:
		c.addRead(c.cfg.ID, c.reads.want)
	default:
		// The answer covers all earlier reads, so each of them must be plain too.
		c.send(c.leader, ReadRequest{Seq: c.reads.want, Plain: c.reads.renewal <= c.reads.got})
	}
}

// tickReads repeats the request, because messages may be lost and leaders
// change.
func (c *Core) tickReads() {
	if c.PendingReads() == 0 {
		return
	}
	if c.reads.since++; c.reads.since >= c.readRepeatTicks() {
		c.askRead()
	}
}

// readRepeatTicks returns the time between two requests for the same read. A read
// needs four messages, so a lossy network fails every other attempt. Leases must
// survive that also where awaited messages are not repeated.
func (c *Core) readRepeatTicks() int {
	if c.leader == "" {
		return c.cfg.HeartbeatTicks
	}
	return min(c.questionTicks(), c.cfg.HeartbeatTicks)
}

// finishRead handles the leader's answer.
func (c *Core) finishRead(m Message, b ReadResponse) {
	if m.From == c.leader && b.Seq > c.reads.got && b.Seq <= c.reads.want {
		c.reads.got = b.Seq
		c.reads.done = append(c.reads.done, ReadDone{Seq: b.Seq, Index: b.Index})
	}
}

// receiveRead handles a read of another device. Only members get an answer, and
// only if the read is plain or counts as a sign of life (Config.AcceptRead).
func (c *Core) receiveRead(from NodeID, seq uint64, plain bool) {
	if _, member := c.conf().Member(from); !member {
		c.TellRemoved(from)
		return
	}
	if w := c.newestBoot(from, seq>>readBootShift); w != nil && seq < w.boot<<readBootShift {
		return // an older incarnation must not renew a lease that the newer one lets expire
	}
	if plain || c.cfg.AcceptRead == nil || c.cfg.AcceptRead(from, c.clock.now) {
		c.addRead(from, seq)
	}
}

// addRead notes a read to confirm. Beyond the limit it is dropped, and the
// member asks again.
func (c *Core) addRead(from NodeID, seq uint64) {
	known := slices.ContainsFunc(c.lead.reads, func(r leaderRead) bool { return r.from == from && r.seq == seq })
	if known && c.lead.sinceHeartbeat >= c.questionTicks() {
		c.lead.announce = true // the round may be lost
	}
	if !known && len(c.lead.reads) < c.cfg.MaxPendingReads {
		c.lead.reads = append(c.lead.reads, leaderRead{from: from, seq: seq})
	}
}

// confirmReads assigns the current commit index to all new reads. Then it starts
// a round in which a majority must confirm that this device is still the leader
// (§6.4 steps 1 to 3).
func (c *Core) confirmReads() {
	if !c.ownTermCommitted() {
		return // before that, the commit index may lag behind (§6.4 step 1)
	}
	fresh := false
	for i := range c.lead.reads {
		if r := &c.lead.reads[i]; r.round == 0 {
			r.index, r.round = c.commit, c.lead.round+1
			fresh = true
		}
	}
	if fresh {
		c.lead.round++
		c.lead.announce = true
	}
	// A lone voter needs no confirmation. This also covers a leader that has just
	// become the lone voter.
	c.releaseReads()
}

// releaseReads answers the reads whose round a majority of voters has confirmed.
func (c *Core) releaseReads() {
	reads := c.lead.reads
	n := 0
	for n < len(reads) && reads[n].round != 0 && c.roundConfirmed(reads[n].round) {
		n++
	}
	if n == 0 {
		return
	}
	c.lead.reads = slices.Clone(reads[n:])
	for _, r := range reads[:n] {
		answer := ReadResponse{Seq: r.seq, Index: r.index}
		if r.from == c.cfg.ID {
			c.finishRead(Message{From: c.cfg.ID}, answer)
		} else {
			c.send(r.from, answer)
		}
	}
}

func (c *Core) roundConfirmed(round uint64) bool {
	return c.quorum(func(p *progress) bool { return p.readAck >= round })
}
