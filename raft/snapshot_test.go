package raft

import (
	"errors"
	"hash/crc32"
	"testing"
)

func snapshotAt(i Index, term Term, data string) SnapshotRequest {
	return SnapshotRequest{
		Index: i, Term: term, Config: voters(idA, idB, idC), ConfigIndex: 1,
		Size: uint64(len(data)), Sum: crc32.Checksum([]byte(data), castagnoli), Data: []byte(data),
	}
}

// lagging returns a leader with a snapshot at its last entry and an empty log.
// Member b has no entry, and member c has all of them.
func lagging(t *testing.T, cfg Config) *single {
	t.Helper()
	cfg.MaxTrailBytes = 1
	s := newSingleFrom(t, cfg, Stored{
		State:   HardState{Cluster: testCluster, Term: 1, Commit: 1},
		Entries: []Entry{{Index: 1, Term: 1, Kind: EntryConfig, Config: voters(idA, idB, idC)}},
	})
	s.elect()
	s.must(idC, 0, AppendResponse{Match: s.log.last()})
	if err := s.Snapshot([]byte("0123456789")); err != nil {
		t.Fatal(err)
	}
	s.settle()
	if s.log.base != s.log.last() {
		t.Fatalf("the log begins after %d, and ends at %d", s.log.base, s.log.last())
	}
	s.takeSent()
	s.must(idB, 0, AppendResponse{Rejected: true, Prev: 1, ConflictIndex: 1})
	return s
}

// TestPiecesDoNotMultiply: repeated heartbeats and answers cause no further pieces.
func TestPiecesDoNotMultiply(t *testing.T) {
	s := lagging(t, Config{MaxAppendBytes: 2})
	if got := bodies[SnapshotRequest](s.takeSent()); len(got) != 1 {
		t.Fatalf("%d pieces for a start", len(got))
	}
	for range 10 {
		s.Read()
		s.settle()
		s.must(idB, 0, AppendResponse{Read: s.lead.round})
	}
	if got := bodies[SnapshotRequest](s.takeSent()); len(got) != 0 {
		t.Fatalf("%d pieces for answers to heartbeats", len(got))
	}
	for range 10 {
		s.must(idB, 0, SnapshotResponse{Index: s.snap.Index, Offset: 2})
	}
	if got := bodies[SnapshotRequest](s.takeSent()); len(got) != 1 || got[0].Offset != 2 {
		t.Fatalf("for ten copies of one answer: %+v", got)
	}
	s.ticks(2)
	if got := bodies[SnapshotRequest](s.takeSent()); len(got) != 0 {
		t.Fatalf("%d pieces for one that may be gone", len(got))
	}
	s.must(idB, 0, AppendResponse{})
	if got := bodies[SnapshotRequest](s.takeSent()); len(got) != 1 {
		t.Fatalf("%d pieces after one was lost", len(got))
	}
}

// TestRejectionThatAcknowledgesASnapshot: one answer may reject an old request
// and acknowledge the snapshot.
func TestRejectionThatAcknowledgesASnapshot(t *testing.T) {
	s := lagging(t, Config{})
	s.must(idB, 0, AppendResponse{Match: s.snap.Index, Rejected: true, Prev: 1, ConflictIndex: 1})
	s.takeSent()
	if _, err := s.Propose([]byte("x")); err != nil {
		t.Fatal(err)
	}
	s.settle()
	if p := s.lead.peers[idB]; p.sending != nil || p.next <= s.snap.Index {
		t.Fatalf("the leader still sends a snapshot that the member has: %+v", p)
	}
}

// TestNoSnapshotBeforeTheInstalledOneIsDurable: otherwise a merged Save would
// delete the log together with a snapshot that does not replace all of it.
func TestNoSnapshotBeforeTheInstalledOneIsDurable(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.disk = false
	s.must(idB, 0, snapshotAt(10, 1, "state"))
	s.must(idB, 0, AppendRequest{PrevIndex: 10, PrevTerm: 1, Commit: 11, Entries: []Entry{{Index: 11, Term: 1, Kind: EntryNoOp}}})
	if len(s.done) != 1 {
		t.Fatalf("%d entries applied", len(s.done))
	}
	if err := s.Snapshot(nil); !errors.Is(err, ErrBusy) {
		t.Fatalf("a second snapshot: %v", err)
	}
	s.Saved(s.seq)
	if err := s.Snapshot(nil); err != nil {
		t.Fatal(err)
	}
}

// TestLatePieceHarmsNoTransfer: late copies of pieces of an earlier snapshot may
// arrive during the next transfer. A partly received snapshot is dropped when
// its entries arrive.
func TestLatePieceHarmsNoTransfer(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.must(idB, 0, snapshotAt(10, 1, "state"))
	part := snapshotAt(20, 1, "later state")
	part.Data = part.Data[:5]
	s.must(idB, 0, part)
	s.must(idB, 0, snapshotAt(10, 1, "state"))
	if s.incoming == nil || len(s.incoming.Data) != 5 {
		t.Fatal("the received part of the next snapshot is gone")
	}
	var es []Entry
	for i := Index(11); i <= 20; i++ {
		es = append(es, Entry{Index: i, Term: 1, Kind: EntryNoOp})
	}
	s.must(idB, 0, AppendRequest{PrevIndex: 10, PrevTerm: 1, Commit: 20, Entries: es})
	if s.incoming != nil {
		t.Fatal("it is kept for nothing")
	}
}

// TestSnapshotOfWhatIsHere: the log already has the entries of the snapshot.
// Later entries may be acknowledged, so they stay. All entries up to the
// snapshot are committed.
func TestSnapshotOfWhatIsHere(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	var es []Entry
	for i := Index(2); i <= 15; i++ {
		es = append(es, Entry{Index: i, Term: 1, Kind: EntryNoOp})
	}
	s.must(idB, 0, AppendRequest{PrevIndex: 1, PrevTerm: 1, Entries: es})
	s.takeSent()
	s.must(idB, 0, snapshotAt(10, 1, "state"))
	if s.log.last() != 15 || s.commit != 10 || len(s.done) != 10 {
		t.Fatalf("last %d, commit %d, %d applied", s.log.last(), s.commit, len(s.done))
	}
	if got := bodies[AppendResponse](s.takeSent()); len(got) != 1 || got[0].Match != 15 {
		t.Fatalf("%+v", got)
	}
}

// TestStartFromSnapshot: the stored entries may start at any index up to the one
// after the snapshot.
func TestStartFromSnapshot(t *testing.T) {
	snap := &Snapshot{Index: 5, Term: 1, Config: voters(idA, idB), ConfigIndex: 1, Data: []byte("state")}
	entries := func(from, to Index) []Entry {
		var es []Entry
		for i := from; i <= to; i++ {
			es = append(es, Entry{Index: i, Term: 1, Kind: EntryNoOp})
		}
		return es
	}
	for _, c := range []struct {
		name       string
		stored     []Entry
		base, last Index
		fails      bool
	}{
		{name: "none", base: 5, last: 5},
		{name: "from the beginning", stored: entries(1, 8), base: 1, last: 8},
		{name: "from below", stored: entries(3, 8), base: 3, last: 8},
		{name: "from its last", stored: entries(5, 8), base: 5, last: 8},
		{name: "its last alone", stored: entries(5, 5), base: 5, last: 5},
		{name: "directly behind", stored: entries(6, 8), base: 5, last: 8},
		{name: "an end before it", stored: entries(2, 4), base: 5, last: 5},
		{name: "a gap", stored: entries(7, 8), fails: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			core, err := New(Config{ID: idA, ElectionTicks: 10, HeartbeatTicks: 2, Random: func(int) int { return 0 }},
				Stored{State: HardState{Cluster: testCluster, Term: 1, Commit: 3}, Snapshot: snap, Entries: c.stored})
			if c.fails != (err != nil) {
				t.Fatal(err)
			}
			if err != nil {
				return
			}
			if core.log.base != c.base || core.log.last() != c.last || core.log.term(c.base) != 1 || core.commit != 5 {
				t.Fatalf("base %d, last %d, commit %d", core.log.base, core.log.last(), core.commit)
			}
			if rd := core.Ready(); rd.Restore != snap || len(rd.Committed) != 0 || core.confs.index() != 1 {
				t.Fatalf("%+v", rd)
			}
		})
	}
}

// TestInstallTakesBackWhatConflicts: after the installation of a snapshot, a
// pending save must not acknowledge entries that the new leader does not have.
func TestInstallTakesBackWhatConflicts(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	s.disk = false
	s.must(idB, 0, AppendRequest{PrevIndex: 1, PrevTerm: 1, Entries: []Entry{{Index: 2, Term: 1, Kind: EntryNoOp}, {Index: 3, Term: 1, Kind: EntryNoOp}}})
	old := s.seq
	s.must(idC, 2, AppendRequest{})
	s.must(idC, 2, snapshotAt(10, 2, "state"))
	if s.seq == old {
		t.Fatal("nothing is saved")
	}
	s.Saved(old + 1) // makes the term durable
	s.settle()
	s.takeSent()
	s.must(idC, 2, AppendRequest{Read: 1})
	if got := bodies[AppendResponse](s.takeSent()); len(got) != 1 || got[0].Match > 1 {
		t.Fatalf("before the snapshot is durable: %+v", got)
	}
	s.Saved(s.seq)
	s.settle()
	if got := bodies[AppendResponse](s.takeSent()); len(got) != 1 || got[0].Match != 10 {
		t.Fatalf("after it: %+v", got)
	}
}

// TestTransferIsNoStall: if a majority needs a snapshot first, the leader does
// not step down while the transfer makes progress. Without progress it steps
// down.
func TestTransferIsNoStall(t *testing.T) {
	s := lagging(t, Config{MaxAppendBytes: 1, MaxSnapshotRate: 1})
	if _, err := s.Propose([]byte("x")); err != nil {
		t.Fatal(err)
	}
	heartbeats := func(n int) {
		for range n {
			s.ticks(1)
			if s.role == Leader {
				s.must(idB, 0, AppendResponse{})
			}
		}
	}
	for offset := range uint64(9) {
		heartbeats(40)
		if s.role != Leader {
			t.Fatalf("%v after %d bytes", s.role, offset)
		}
		s.must(idB, 0, SnapshotResponse{Index: s.snap.Index, Offset: offset + 1})
	}
	heartbeats(80)
	if s.role == Leader {
		t.Fatal("leads on, and nothing moves")
	}
}

// TestTwoSnapshotsInMemory: a leader keeps at most the newest snapshot and the
// oldest one that a living member still receives. The oldest one must not be
// replaced, or it would never arrive.
func TestTwoSnapshotsInMemory(t *testing.T) {
	s := newSingleFrom(t, Config{MaxTrailBytes: 1, MaxAppendBytes: 10}, Stored{
		State:   HardState{Cluster: testCluster, Term: 1, Commit: 1},
		Entries: []Entry{{Index: 1, Term: 1, Kind: EntryConfig, Config: voters(idA, idB, idC, testID("d"), testID("e"))}},
	})
	s.leadAndCommit()
	snapshot := func() {
		if _, err := s.Propose([]byte("x")); err != nil {
			t.Fatal(err)
		}
		s.settle()
		s.must(idB, 0, AppendResponse{Match: s.log.last()})
		s.must(idC, 0, AppendResponse{Match: s.log.last()})
		if err := s.Snapshot(make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
		s.settle()
	}
	lag := func(id NodeID) *progress {
		p := s.lead.peers[id]
		p.match, p.next, p.silent = 1, 2, 0
		s.ticks(1)
		return p
	}
	snapshot()
	d := lag(testID("d"))
	first := d.sending
	snapshot()
	e := lag(testID("e"))
	second := e.sending
	snapshot()
	if d.sending != first || e.sending == second || e.sending == first || first == nil || second == nil {
		t.Errorf("three snapshots: d gets the first: %v, e still the second: %v", d.sending == first, e.sending == second)
	}
	d.silent = s.cfg.ElectionTicks + 1 // the member is off
	snapshot()
	if d.sending == first {
		t.Error("the first snapshot is kept for one that is not heard")
	}
}

// TestSnapshotsLeaveProbesAlone: a member that is probed may be off. It must not
// get its entries again with every new snapshot.
func TestSnapshotsLeaveProbesAlone(t *testing.T) {
	s := newSingleFrom(t, Config{MaxTrailBytes: 300, MaxAppendBytes: 10}, Stored{
		State:   HardState{Cluster: testCluster, Term: 1, Commit: 1},
		Entries: []Entry{{Index: 1, Term: 1, Kind: EntryConfig, Config: voters(idA, idB, idC, testID("d"), testID("e"))}},
	})
	s.leadAndCommit()
	commit := func() {
		if _, err := s.Propose([]byte("x")); err != nil {
			t.Fatal(err)
		}
		s.settle()
		s.must(idB, 0, AppendResponse{Match: s.log.last()})
		s.must(idC, 0, AppendResponse{Match: s.log.last()})
	}
	for range 8 {
		commit()
	}
	if err := s.Snapshot(make([]byte, 1000)); err != nil {
		t.Fatal(err)
	}
	d := s.lead.peers[testID("d")]
	d.match, d.next, d.silent = 1, 2, 0
	s.ticks(1)
	if d.sending == nil {
		t.Fatal("d is sent no snapshot")
	}
	e := s.lead.peers[testID("e")]
	e.probing, e.waiting, e.next = true, true, s.log.last()
	commit()
	s.takeSent()
	if err := s.Snapshot(make([]byte, 1000)); err != nil {
		t.Fatal(err)
	}
	s.settle()
	for _, m := range s.takeSent() {
		if b, ok := m.Body.(AppendRequest); ok && m.To == testID("e") && len(b.Entries) > 0 {
			t.Fatalf("sent again: %+v", b)
		}
	}
}

// TestWhatFollowsOnASnapshotStays: the entries after a snapshot stay while a
// living member receives the snapshot, up to half of the log's limit. Otherwise,
// on a slow link, the member would get one snapshot after the other and never
// catch up.
func TestWhatFollowsOnASnapshotStays(t *testing.T) {
	for _, c := range []struct {
		maxLog int
		kept   bool
	}{{1 << 20, true}, {5000, false}} {
		s := newSingleFrom(t, Config{MaxTrailBytes: 1, MaxAppendBytes: 10, MaxLogBytes: c.maxLog}, Stored{
			State:   HardState{Cluster: testCluster, Term: 1, Commit: 1},
			Entries: []Entry{{Index: 1, Term: 1, Kind: EntryConfig, Config: voters(idA, idB, idC)}},
		})
		s.leadAndCommit()
		snapshot := func() {
			for range 10 {
				if _, err := s.Propose(make([]byte, 200)); err != nil {
					t.Fatal(err)
				}
			}
			s.settle()
			s.must(idB, 0, AppendResponse{Match: s.log.last()})
			if err := s.Snapshot(make([]byte, 1000)); err != nil {
				t.Fatal(err)
			}
			s.settle()
		}
		snapshot()
		p := s.lead.peers[idC]
		p.match, p.next, p.silent = 1, 2, 0
		s.ticks(1)
		sent := p.sending
		snapshot()
		snapshot()
		if kept := s.log.base <= sent.Index; p.sending != sent || kept != c.kept {
			t.Errorf("a log of at most %d: the entries after the snapshot at %d are kept: %v (from %d)", c.maxLog, sent.Index, kept, s.log.base)
		}
	}
}

func TestRefusedSnapshotLeavesTheLog(t *testing.T) {
	s := newSingle(t, voters(idA, idB, idC))
	asked := 0
	s.Core.cfg.AcceptSnapshot = func([]byte) bool { asked++; return false }
	for range 2 {
		s.must(idB, 0, snapshotAt(10, 1, "state"))
	}
	if st := s.Status(); st.Last != 1 || st.RefusedSnapshot != 10 || asked != 1 {
		t.Fatalf("asked %d times: %+v", asked, st)
	}
}

// transfer sends a snapshot of 8 MiB to b, over a link that carries this many pieces in a tick. It returns
// the ticks that it took, and the most pieces that waited for the link.
func transfer(t *testing.T, piecesPerTick int) (ticks, queued int) {
	s := lagging(t, Config{})
	s.cfg.HeartbeatTicks, s.cfg.ElectionTicks = 10, 24
	s.snap.Data = make([]byte, 8<<20)
	s.takeSent()
	s.lead.peers[idB].sending = nil
	s.settle()
	var link []SnapshotRequest
	for next := uint64(0); ; ticks++ {
		for range piecesPerTick {
			link = append(link, bodies[SnapshotRequest](s.takeSent())...)
			queued = max(queued, len(link))
			if len(link) == 0 {
				break
			}
			if link[0].Offset != next {
				t.Fatalf("a piece at %d, want %d", link[0].Offset, next)
			}
			if next += uint64(len(link[0].Data)); next == link[0].Size {
				return ticks, queued
			}
			link = link[1:]
			s.must(idB, 0, SnapshotResponse{Index: s.snap.Index, Offset: next})
		}
		s.ticks(1)
		s.must(idB, 0, AppendResponse{})
	}
}

// TestSnapshotTravelsAtTheSpeedOfTheLink: and heartbeats behind its pieces wait for at most half of their interval.
func TestSnapshotTravelsAtTheSpeedOfTheLink(t *testing.T) {
	for _, perTick := range []int{1, 2, 64} {
		ticks, queued := transfer(t, perTick)
		if want := (8 << 20) / DefaultMaxAppendBytes / perTick; ticks > want {
			t.Errorf("%d pieces in a tick: %d ticks, want %d", perTick, ticks, want)
		}
		if most := min(5*perTick, DefaultMaxInflight); queued > most || queued < most/2 {
			t.Errorf("%d pieces in a tick: up to %d in flight, want about %d", perTick, queued, most)
		}
	}
}

// catchingUp returns a leader with a log of 10 kB that sends c a snapshot of 40 kB, and a function that
// commits about 2 kB and takes a snapshot, as the driver does.
func catchingUp(t *testing.T) (s *single, write func()) {
	s = newSingleFrom(t, Config{MaxTrailBytes: 1, MaxAppendBytes: 1000, MaxLogBytes: 10_000}, Stored{
		State:   HardState{Cluster: testCluster, Term: 1, Commit: 1},
		Entries: []Entry{{Index: 1, Term: 1, Kind: EntryConfig, Config: voters(idA, idB, idC)}},
	})
	s.elect()
	write = func() {
		t.Helper()
		if _, err := s.Propose(make([]byte, 2000)); err != nil {
			t.Fatal(err)
		}
		s.settle()
		if len(s.fail) > 0 {
			t.Fatalf("a writer fails: %v", s.fail[0].Err)
		}
		s.must(idB, 0, AppendResponse{Match: s.log.last()})
		if err := s.Snapshot(make([]byte, 40_000)); err != nil {
			t.Fatal(err)
		}
		s.settle()
	}
	write()
	s.must(idC, 0, AppendResponse{Rejected: true, Prev: 1, ConflictIndex: 1})
	return s, write
}

// TestCatchUpUnderWrites: the log keeps what a member needs after its snapshot, also beyond its limit, and
// until the member has those entries.
func TestCatchUpUnderWrites(t *testing.T) {
	s, write := catchingUp(t)
	p := s.lead.peers[idC]
	at := p.sending.Index
	for range 15 {
		write()
	}
	for ; at < s.log.last(); at = min(at+3, s.log.last()) {
		s.must(idC, 0, AppendResponse{Match: at})
		if p.sending != nil {
			t.Fatalf("it has entry %d of %d, and gets a second snapshot", at, s.log.last())
		}
		write()
	}
	s.must(idC, 0, AppendResponse{Match: at})
	write()
	if st := s.Status(); st.LogBytes > 2500 {
		t.Errorf("afterwards the log has %d bytes", st.LogBytes)
	}
}

// TestFailedCatchUpStopsNoWriter: the log is limited, and takes commands, whatever the receiver does.
func TestFailedCatchUpStopsNoWriter(t *testing.T) {
	s, write := catchingUp(t)
	for range 100 { // it is stuck
		if write(); s.log.bytes > 50_000 {
			t.Fatalf("the log has %d bytes", s.log.bytes)
		}
	}

	s, write = catchingUp(t)
	for range 15 {
		write()
	}
	s.lead.peers[idC].silent = s.cfg.ElectionTicks + 1 // it is dead
	if write(); s.log.bytes > 10_000 {
		t.Fatalf("the log has %d bytes", s.log.bytes)
	}
}

// TestWritersWaitForAMemberThatCatchesUp: otherwise fast writers would outrun it for ever.
func TestWritersWaitForAMemberThatCatchesUp(t *testing.T) {
	s, _ := catchingUp(t)
	confirm := func(offset uint64) { s.must(idC, 0, SnapshotResponse{Index: s.snap.Index, Offset: offset}) }
	before := s.log.last()
	appended := func(want Index, when string) {
		t.Helper()
		s.settle()
		if got := s.log.last() - before; got != want || len(s.fail) > 0 {
			t.Fatalf("%s: %d commands are in the log, want %d; failures: %v", when, got, want, s.fail)
		}
	}
	forward := func(boot, seq uint64, size int) {
		s.must(idB, 0, Forward{Boot: boot, Proposals: []ForwardedProposal{{Seq: seq, ID: ProposalID(10*boot + seq), Data: make([]byte, size)}}})
	}
	confirm(1000)
	for range 3 {
		if _, err := s.Propose(make([]byte, 1500)); err != nil {
			t.Fatal(err)
		}
	}
	s.settle()
	forward(1, 1, 1500)
	appended(1, "at first")
	forward(1, 2, 50)
	appended(2, "after a small command, as for a lock")
	confirm(4000)
	appended(3, "after further progress")

	forward(2, 1, 1500) // b has restarted, so its earlier command must not follow this one
	for range s.cfg.ElectionTicks + s.cfg.HeartbeatTicks {
		s.ticks(1)
		s.must(idB, 0, AppendResponse{})
		s.must(idC, 0, AppendResponse{})
	}
	appended(5, "when the member is stuck")
}
