package raft

import (
	"fmt"
	"hash/crc32"
	"slices"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Intact reports whether the data matches its checksum.
func (s *Snapshot) Intact() bool { return crc32.Checksum(s.Data, castagnoli) == s.Sum }

// snapshotIndex returns the index of the newest snapshot, 0 for none.
func (c *Core) snapshotIndex() Index {
	if c.snap == nil {
		return 0
	}
	return c.snap.Index
}

// Snapshot takes the App's state after the last entry that Ready returned. The
// snapshot replaces the log up to this entry (§5.1). Entries are dropped now in
// memory, and on storage by the Save that has the snapshot. Only durable entries
// are dropped, and MaxTrailBytes of them stay for members that are slightly
// behind. The data must not be changed afterwards.
//
// Snapshot refuses a state that is too large, or not newer than the last
// snapshot. It returns ErrBusy while a snapshot that replaced the log is not
// durable yet. So a Save that deletes the log always has the snapshot that
// replaces it, even if saves are merged. On a full disk, the snapshot replaces
// the whole log instead (replaceLog).
func (c *Core) Snapshot(data []byte) error {
	i := c.applied
	full := c.store.short && c.log.stable < i
	switch {
	case len(data) > c.cfg.MaxSnapshotBytes:
		return fmt.Errorf("take a snapshot of %d bytes where %d are allowed: %w", len(data), c.cfg.MaxSnapshotBytes, ErrTooLarge)
	case i <= c.snapshotIndex() || i < c.log.base:
		return fmt.Errorf("take a snapshot at index %d: there is one at %d: %w", i, c.snapshotIndex(), ErrUnexpected)
	case c.store.resetting() && !full:
		return fmt.Errorf("take a snapshot at index %d: that at %d is not durable yet: %w", i, c.snapshotIndex(), ErrBusy)
	}
	conf := c.confs.at(i)
	c.keepTwo()
	c.snap = &Snapshot{
		Index: i, Term: c.log.term(i), Time: c.log.time(i), Config: conf.conf, ConfigIndex: conf.index,
		Data: data, Sum: crc32.Checksum(data, castagnoli),
	}
	c.store.snapshot, c.store.dirty = c.snap, true
	if full {
		c.replaceLog()
		return nil
	}
	needless := min(i, c.log.stable, c.log.handed)
	needless = c.keepForCatchUp(needless)
	if !c.store.short { // on a full disk, room is worth more than the entries for slow members
		needless = c.trail(needless)
	}
	c.log.compact(needless)
	return nil
}

// replaceLog makes the newest snapshot replace all entries up to it, including
// entries that the full disk could not store. So the device continues to apply
// committed entries and serves its clients, in limited memory: the snapshot, and
// at most MaxUnsavedBytes of entries after it.
//
// The next Save deletes the stored log, and has the snapshot and every entry
// after it. It waits for room, and later saves are merged into it. This is safe:
//   - All durable entries are below the snapshot, by the condition in Snapshot.
//     They stay stored until that Save replaces them as a whole. After an
//     earlier crash the device has an older log, and the leader sends the rest
//     again.
//   - Acknowledgements depend on log.stable, which only Saved raises. Pending
//     saves may still store entries after the snapshot. These entries must not
//     count as durable, because the next Save may store the snapshot first and
//     the entries later.
func (c *Core) replaceLog() {
	i := c.snap.Index
	for k := range c.store.pending {
		c.store.pending[k].last = min(c.store.pending[k].last, i)
	}
	c.log.compact(i)
	c.log.handed = i
	c.store.resetSeq = c.store.seq + 1
}

// keepTwo limits the snapshots in a leader's memory to two: the newest, which
// the caller is about to take, and the oldest that a living member still
// receives. The oldest is kept, so that its transfer completes even if new
// snapshots are frequent. Transfers of other snapshots start again with the
// newest one.
func (c *Core) keepTwo() {
	var oldest *Snapshot
	for _, p := range c.lead.peers {
		if p.sending != nil && c.alive(p) && (oldest == nil || p.sending.Index < oldest.Index) {
			oldest = p.sending
		}
	}
	for _, p := range c.lead.peers {
		if p.sending != nil && p.sending != oldest {
			p.sending, p.waiting = nil, false
		}
	}
}

// trail returns the index up to which the log may be dropped, if all entries up
// to i are unnecessary and MaxTrailBytes of them should stay.
func (c *Core) trail(i Index) Index {
	bytes := 0
	for i > c.log.base {
		bytes += c.log.entries[i-c.log.base-1].Size()
		if bytes > c.cfg.MaxTrailBytes {
			break
		}
		i--
	}
	return i
}

// startFrom starts with the stored snapshot, if there is one. It returns the
// stored entries that follow the start of the log.
func (c *Core) startFrom(from Stored) ([]Entry, error) {
	s, entries := from.Snapshot, from.Entries
	if s == nil {
		return entries, nil
	}
	if s.Index == 0 || s.Term == 0 || s.Term > from.State.Term || !s.Config.sorted() || s.ConfigIndex > s.Index {
		return nil, fmt.Errorf("raft: the stored snapshot at index %d has an impossible index, term or configuration", s.Index)
	}
	c.snap, c.restore = s, s
	c.applied = s.Index
	c.confs.push(s.ConfigIndex, s.Config)
	c.joined = true
	c.log.reset(s.Index, s.Term, s.Time, s.Index)
	if len(entries) == 0 {
		return nil, nil
	}
	if first := entries[0]; first.Index <= s.Index {
		// The term of the entry before is unknown, so this entry becomes the base of
		// the log.
		if last := entries[len(entries)-1]; last.Index < s.Index {
			// The stored entries end before the snapshot. No entry may be stored
			// after this gap, so the next Save deletes them.
			c.store.snapshot, c.store.resetSeq, c.store.dirty = s, c.store.seq+1, true
			return nil, nil
		}
		c.log.reset(first.Index, first.Term, first.Time, first.Index)
		entries = entries[1:]
	}
	return entries, nil
}

// sendSnapshot sends a member the next pieces of the snapshot, as far as its
// window allows. All pieces in a tick have at most MaxSnapshotRate bytes.
func (c *Core) sendSnapshot(to NodeID, p *progress, announce bool) {
	if p.sending == nil || p.sending.Index <= p.match {
		p.sending, p.sent, p.waiting = c.snap, 0, false
		p.probing, p.flight = true, nil
		p.catchUp.snapshotBytes = len(c.snap.Data)
	}
	if announce {
		// All logs agree before their first entry, so any member accepts this
		// heartbeat.
		c.send(to, AppendRequest{Commit: c.commit, Read: c.lead.round, Clock: c.ClusterTime()})
	}
	s := p.sending
	if !p.waiting {
		p.offered, p.sinceSent = p.sent, 0
	}
	for c.lead.snapshotBytes > 0 && (!p.waiting || c.hasRoomForPiece(p)) {
		data := s.Data[p.offered:min(p.offered+c.cfg.MaxAppendBytes, len(s.Data))]
		c.send(to, SnapshotRequest{
			Index: s.Index, Term: s.Term, Time: s.Time, Config: s.Config, ConfigIndex: s.ConfigIndex,
			Size: uint64(len(s.Data)), Sum: s.Sum, Offset: uint64(p.offered), Data: data,
		})
		c.lead.snapshotBytes -= len(data)
		p.offered += len(data)
		p.waiting = true
	}
}

// hasRoomForPiece reports whether a further piece may follow those in flight. The
// window is what the member has confirmed in about half a heartbeat interval. So it
// doubles with each round trip until the link is busy, and a heartbeat on the same
// link waits no longer than that time.
func (c *Core) hasRoomForPiece(p *progress) bool {
	window := min(p.confirmed, c.cfg.MaxInflightBytes, c.cfg.MaxInflight*c.cfg.MaxAppendBytes)
	return p.offered < len(p.sending.Data) && p.offered-p.sent+c.cfg.MaxAppendBytes <= window
}

// tickPieces lets the confirmed bytes fade.
func (c *Core) tickPieces(p *progress) {
	p.sinceSent++
	p.confirmed -= p.confirmed / max(c.cfg.HeartbeatTicks/2, 2)
}

// repeatPiece sends the pieces in flight again if they may be lost: the member
// answers heartbeats, but confirms none. A repeated answer causes no repetition.
// Otherwise the number of pieces in flight would grow. A member that is off gets
// only heartbeats.
func (c *Core) repeatPiece(p *progress) {
	if p.sinceSent >= min(c.cfg.HeartbeatTicks, c.presenceTicks()) {
		p.waiting = false
	}
}

func (c *Core) receiveSnapshotResponse(m Message, b SnapshotResponse) error {
	p := c.lead.peers[m.From]
	if p == nil {
		return nil // removed since
	}
	p.silent = 0
	p.waited = 0
	if p.sending == nil || p.sending.Index != b.Index || b.Offset > uint64(len(p.sending.Data)) {
		return nil // answer for an earlier snapshot
	}
	if int(b.Offset) == p.sent {
		return nil // a repeated piece, or a damaged snapshot: the next piece is in flight, or will be repeated
	}
	if int(b.Offset) > p.sent && c.conf().IsVoter(m.From) && !c.diskBehind() {
		// If a majority lacks these entries, nothing can be committed before the
		// transfer ends. The next leader would have to start the transfer again.
		c.lead.sinceCommit = 0
	}
	if gained := int(b.Offset) - p.sent; gained > 0 {
		p.confirmed += gained
		p.sinceSent = 0
		c.earn(p, gained)
	}
	p.sent = int(b.Offset)
	// At offset 0 the member starts again. Any other lower offset is probably a late
	// answer. If it is not, repeatPiece goes back.
	p.waiting = p.waiting && p.offered > p.sent && p.sent > 0
	return nil
}

// receiveSnapshot handles a piece of a snapshot. It installs the snapshot when
// all pieces have arrived and the checksum is correct (§5.1, fig. 5.3).
func (c *Core) receiveSnapshot(m Message, b SnapshotRequest) error {
	if err := c.checkSnapshot(m, b); err != nil {
		return err
	}
	if c.contradicts(Entry{Index: b.Index, Term: b.Term}) {
		return c.receiveContradiction(m, b.Index, b.Index)
	}
	if c.role != Follower || c.leader != m.From {
		c.become(Follower, c.hard.Term, m.From)
	}
	c.heardLeader()
	if b.Index <= c.commit || c.log.matches(b.Index, b.Term) {
		// This log already has the entries. A leader's snapshot has only committed
		// entries.
		c.verify(b.Index)
		c.commitTo(b.Index)
		c.send(m.From, c.appendAnswer())
		return nil
	}
	if b.Index == c.refused.Index && b.Sum == c.refused.Sum {
		c.send(m.From, SnapshotResponse{Index: b.Index, Offset: b.Offset}) // no progress
		return nil
	}
	in := c.incoming
	if in == nil || in.Index != b.Index || in.Term != b.Term || in.Size != b.Size || in.Sum != b.Sum {
		in = &SnapshotRequest{Index: b.Index, Term: b.Term, Size: b.Size, Sum: b.Sum}
		c.incoming = in
	}
	if b.Offset == uint64(len(in.Data)) {
		if b.Offset > 0 { // a buffer that grows in steps would need several times the memory
			in.Data = slices.Grow(in.Data, int(in.Size-b.Offset))
		}
		in.Data = append(in.Data, b.Data...)
	}
	if uint64(len(in.Data)) == in.Size {
		c.incoming = nil
		whole := &Snapshot{
			Index: b.Index, Term: b.Term, Time: b.Time, Config: b.Config, ConfigIndex: b.ConfigIndex, Data: in.Data, Sum: in.Sum,
		}
		if whole.Intact() {
			if accept := c.cfg.AcceptSnapshot; accept != nil && !accept(whole.Data) {
				c.refused = SnapshotRequest{Index: b.Index, Sum: b.Sum}
				return nil
			}
			c.install(whole)
			return nil // answered when it is durable
		}
		in = &SnapshotRequest{} // damaged in transit: start again
	}
	c.send(m.From, SnapshotResponse{Index: b.Index, Offset: uint64(len(in.Data))})
	return nil
}

// checkSnapshot refuses a request that no correct leader of this term would
// send.
func (c *Core) checkSnapshot(m Message, b SnapshotRequest) error {
	unexpected := func(what string) error {
		return fmt.Errorf("snapshot from %s: %s: %w", m.From, what, ErrUnexpected)
	}
	switch {
	case !c.mayLead(m.From):
		return unexpected("a second leader in one term")
	case b.Index == 0 || b.Index > maxIndex || b.Term == 0 || b.Term > m.Term || b.Time > maxTime || !b.Config.sorted() || b.ConfigIndex == 0 || b.ConfigIndex > b.Index:
		return unexpected("it is none")
	case b.Size > uint64(c.cfg.MaxSnapshotBytes) || b.Offset > b.Size || uint64(len(b.Data)) > b.Size-b.Offset:
		return unexpected("its size is impossible")
	}
	return nil
}

// install replaces the whole log by a snapshot. This loses no valid entry: the
// log does not have the snapshot's last entry, so all entries beyond the commit
// index conflict with the snapshot.
func (c *Core) install(s *Snapshot) {
	durable := min(c.log.stable, c.commit)
	for k := range c.store.pending {
		c.store.pending[k].last = min(c.store.pending[k].last, c.commit)
	}
	c.log.reset(s.Index, s.Term, s.Time, durable)
	c.clock.set(s.Time, 0) // until the leader sends its clock
	c.confs = confHistory{{s.ConfigIndex, s.Config}}
	c.seek(s.Config)
	c.commit, c.applied, c.verified = s.Index, s.Index, s.Index
	c.diverged = 0
	c.snap, c.restore = s, s
	c.proposals.skipped(s.Term)
	c.store.snapshot, c.store.resetSeq, c.store.dirty = s, c.store.seq+1, true
}

// TrimFullLog makes room in a log that is beyond its limit, by dropping the
// durable entries that the newest snapshot covers, except for MaxTrailBytes.
// Snapshot leaves such entries if they are not durable yet, or if a member needs
// them. A full log takes no commands, so no later snapshot would drop them. The
// driver should call TrimFullLog after Saved, and after the start.
func (c *Core) TrimFullLog() {
	if c.logFull() {
		c.log.compact(c.trail(min(c.snapshotIndex(), c.log.stable, c.log.handed)))
	}
}
