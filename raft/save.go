package raft

// pendingSave is a Save that Ready has returned and that is not reported durable
// yet.
type pendingSave struct {
	seq  uint64
	term Term
	vote NodeID
	last Index // last entry that it makes durable; lowered when that entry is truncated
}

// withheld is a message that must wait until save seq is durable.
type withheld struct {
	seq uint64
	msg Message
}

// storage tracks the durable state, and withholds messages that depend on a
// save.
type storage struct {
	dirty     bool      // term, vote, cluster, entries, snapshot or founding changed since the last Save
	snapshot  *Snapshot // snapshot for the next Save
	resetSeq  uint64    // last Save that deletes the stored log; may be the next one
	seq       uint64    // last Save that Ready returned
	done      uint64    // last Save that is reported durable
	savedTerm Term      // durable term
	savedVote NodeID    // durable vote
	pending   []pendingSave
	age       int  // ticks since the last progress of storage, while saves are pending
	short     bool // storage has no room for further commands
	held      []withheld
}

// maxWithheld limits the messages that wait for storage. Beyond it the oldest
// one is dropped, like a lost packet, and the other device asks again.
const maxWithheld = 256

// maxPendingSaves limits the pending saves. Beyond it the next Save waits and
// collects changes, so a stuck disk uses limited memory. urgent has the
// exceptions.
const maxPendingSaves = 64

// slowTicks is the number of ticks without progress after which storage counts
// as slow.
const slowTicks = 2

// resetting reports whether a Save that deletes the stored log is not durable
// yet.
func (s *storage) resetting() bool { return s.resetSeq > s.done }

func (s *storage) slow() bool { return s.age >= slowTicks }

func (s *storage) tick() {
	if len(s.pending) > 0 {
		s.age++
	}
}

// diskBehind reports whether too many entries wait for storage to take further
// ones.
func (c *Core) diskBehind() bool { return c.log.unsaved > c.cfg.MaxUnsavedBytes }

// ticket returns the number of the Save that makes the current state durable.
func (s *storage) ticket() uint64 {
	if s.dirty {
		return s.seq + 1
	}
	return s.seq
}

func (s *storage) withhold(seq uint64, m Message) {
	if len(s.held) >= maxWithheld {
		s.held = s.held[1:]
	}
	s.held = append(s.held, withheld{seq, m})
}

// takeSave returns a Save with all changes since the last one, or nil if there
// are none.
func (c *Core) takeSave() *Save {
	s := &c.store
	if !s.dirty || len(s.pending) >= maxPendingSaves && !c.urgent() {
		return nil
	}
	if c.released() < c.log.last() {
		return nil
	}
	s.dirty = false
	s.seq++
	c.hard.Commit = c.commit
	save := &Save{Seq: s.seq, State: c.hard}
	if last := c.log.last(); c.log.handed < last {
		es := c.log.from(c.log.handed)
		save.Entries = es[:len(es):len(es)]
		c.log.handed = last
	}
	save.Snapshot, save.Reset, save.First = s.snapshot, s.resetSeq == s.seq, c.log.base+1
	s.snapshot = nil
	if c.founding.ticket == s.seq {
		promised := c.founding.state
		save.Founding = &promised
	}
	if len(s.pending) >= maxPendingSaves { // the new Save replaces the last one in the list, and covers it
		s.pending = s.pending[:len(s.pending)-1]
	}
	s.pending = append(s.pending, pendingSave{s.seq, c.hard.Term, c.hard.Vote, c.log.last()})
	return save
}

// SaveCommit has the next Ready save the commit index, if it has grown since the
// last Save. It returns the number of the Save that makes it durable. Call it
// before a stop, and when no write has followed a change for a while: a write for
// each commit would double the wear of the card.
func (c *Core) SaveCommit() uint64 {
	c.Release()
	if c.hard.Commit < c.commit {
		c.store.dirty = true
	}
	return c.store.ticket()
}

// urgent reports whether the next Save must not wait for the pending ones.
// Pending saves may wait for room on a full disk. Votes always have room, and a
// snapshot frees room.
func (c *Core) urgent() bool {
	s := &c.store
	newest := s.pending[len(s.pending)-1]
	return newest.term != c.hard.Term || newest.vote != c.hard.Vote || s.snapshot != nil
}

// Saved reports that every Save up to and including seq is on stable storage.
// Unknown numbers and numbers that were reported before are ignored.
func (c *Core) Saved(seq uint64) {
	s := &c.store
	if seq <= s.done || seq > s.seq {
		return
	}
	s.done, s.age = seq, 0
	before, voting := c.log.stable, c.voting()
	n := 0
	for _, p := range s.pending {
		if p.seq > seq {
			break
		}
		c.log.markStable(p.last)
		s.savedTerm, s.savedVote = p.term, p.vote
		n++
	}
	s.pending = append(s.pending[:0], s.pending[n:]...)
	c.releaseHeld(seq, true)
	if voting && !c.voting() {
		c.voteSaved()
	}
	c.behaviour().saved(c, c.log.stable > before)
	c.foundingSaved()
}

// SavedState reports that the hard state of Save seq is on stable storage, but
// not its entries, and perhaps not those of earlier saves. A full disk still has
// room for votes and terms. The stored commit index must be one whose entries
// are stored. Withheld messages depend only on the hard state, because an append
// answer has the durable index of the time when it was created. The exception is
// the promise of a founding, which waits for Saved.
func (c *Core) SavedState(seq uint64) {
	s := &c.store
	if seq <= s.done || seq > s.seq {
		return
	}
	voting := c.voting()
	for _, p := range s.pending {
		if p.seq <= seq {
			s.savedTerm, s.savedVote = p.term, p.vote
		}
	}
	c.releaseHeld(seq, false)
	if voting && !c.voting() {
		c.voteSaved()
	}
	c.behaviour().saved(c, false)
}

// SetShort tells whether storage has too little room for further commands. The
// remaining room is for votes, membership changes, snapshots and entries that
// are already proposed. A leader then hands over to a voter that has room. If
// there is none, it refuses commands.
func (c *Core) SetShort(short bool) {
	was := c.store.short
	c.store.short = short
	if short && !was && c.role == Leader {
		c.lead.sinceEvaded = c.cfg.StallTicks
		c.evadeFullDisk()
	}
}

// releaseHeld sends the messages that waited for save seq. whole says that the
// whole save is durable, and not only its hard state.
func (c *Core) releaseHeld(seq uint64, whole bool) {
	s := &c.store
	kept := s.held[:0]
	for _, h := range s.held {
		if h.seq > seq || !whole && foundingMessage(h.msg) {
			kept = append(kept, h)
			continue
		}
		c.out = append(c.out, h.msg)
	}
	clear(s.held[len(kept):])
	s.held = kept
}

// truncateLog drops entry i and all later ones. A pending save must not count
// for them, and a configuration among them is no longer in force (§4.1).
func (c *Core) truncateLog(i Index) {
	c.log.truncate(i)
	for k := range c.store.pending {
		c.store.pending[k].last = min(c.store.pending[k].last, i-1)
	}
	c.confs.truncate(i)
	c.verified = min(c.verified, i-1)
	c.store.dirty = true
}

// appendLog appends entries. A configuration is in force from now on, committed
// or not (§4.1).
func (c *Core) appendLog(es ...Entry) {
	if len(es) == 0 {
		return
	}
	c.log.append(es...)
	for _, e := range es {
		if e.Kind == EntryConfig {
			c.setConfig(e.Index, e.Config)
		}
		c.proposals.seen(e.ID)
	}
	c.store.dirty = true
}

// send sends a message at once. If the message is a promise, or has a term that
// is not durable yet, it waits for the save that covers the current state.
func (c *Core) send(to NodeID, body Body) { c.sendAs(to, body, true) }

// sendAs is send for a message that is not always awaited (Message.Awaited).
func (c *Core) sendAs(to NodeID, body Body, awaited bool) {
	m := Message{Cluster: c.hard.Cluster, From: c.cfg.ID, To: to, Term: c.hard.Term, Body: body, Awaited: awaited}
	promise := c.store.savedTerm != c.hard.Term
	switch body.(type) {
	case VoteRequest, VoteResponse:
		promise = promise || c.store.savedVote != c.hard.Vote
	}
	if t := c.store.ticket(); promise && t > c.store.done {
		c.store.withhold(t, m)
		return
	}
	c.out = append(c.out, m)
}
