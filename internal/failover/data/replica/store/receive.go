package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"
	"unique"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// patchGap is the number of equal bytes from which two patches are cheaper than one.
	patchGap = 16
	// The beginning of a version may take twice the size of the data, and spareJournals full journals.
	spareJournals = 32
)

var (
	errChangedOutside = errors.New("the files were changed on this device")
	errInterrupted    = errors.New("a checkpoint has interrupted the snapshot")
)

// Index returns the state after all operations so far, or nil before Scan. The caller must not change it.
func (s *Store) Index() *tree.Index { return s.index }

// Begin prepares for the versions of a holder whose data takes the bytes used. isDiverged is the result of
// takeover.Diverged. The Store must be Scanned.
func (s *Store) Begin(ctx context.Context, used int64, isDiverged bool) error {
	if len(s.Layout.Dirs) == 1 { // several may be on several disks
		if err := s.makeRoom(s.Layout.Dirs[0], demand{bytes: used - s.index.Used()}); err != nil {
			return err
		}
	}
	s.state.NoteRefill(time.Now())
	if err := s.choosePhase(ctx, used, isDiverged); err != nil {
		return err
	}
	if s.index == nil {
		return nil // a checkpoint has dropped the Scan
	}
	if s.state.Phase == origin.Filling {
		s.states.ExpectCopy(used, max(used-s.index.Used(), 0))
	}
	return nil
}

// choosePhase decides whether the next version goes to the journal, or straight to the folders.
func (s *Store) choosePhase(ctx context.Context, used int64, isDiverged bool) error {
	if s.state.Phase == origin.Filling {
		return nil
	}
	if isDiverged {
		if err := s.markForSaving(ctx, s.state.ReasonToYield(s.Copy().ID, s.scanned)); err != nil {
			return err
		}
		if s.index == nil {
			return nil // a checkpoint has dropped the Scan
		}
	}
	// Files that are much like the holder's are repaired through the journal, which saves only what differs.
	repairs := s.Copy().Whole || s.index.Used() > used/2
	growth := used - s.index.Used()
	if s.journal.MidVersion() || (repairs && !s.outgrowsJournal(growth)) {
		return nil
	}
	return s.beginFilling(ctx, growth)
}

// markForSaving makes the present version a state that is saved before the next one is confirmed.
func (s *Store) markForSaving(ctx context.Context, reason packstore.Reason) error {
	if s.Behind() {
		if err := s.Checkpoint(ctx); err != nil {
			return err
		}
	}
	s.state.Diverge(reason)
	return s.saveState()
}

// KeepSuspect keeps the files that the next version changes, because the holder's card may have spoiled them.
// which names one for people.
func (s *Store) KeepSuspect(ctx context.Context, which string) error {
	if !s.Copy().Whole {
		return nil
	}
	s.state.NoteSuspect(which)
	if err := s.markForSaving(ctx, packstore.Suspect); err != nil {
		return err
	}
	if s.index == nil { // a checkpoint has dropped the Scan
		return errInterrupted
	}
	return nil
}

// Receive takes the operations of one batch.
func (s *Store) Receive(ctx context.Context, ops []tree.Op) error {
	if err := s.saveBeforeDeletion(ctx, ops); err != nil {
		return err
	}
	if err := s.reserveFor(ops); err != nil {
		return err
	}
	if s.state.Phase == origin.Filling {
		return s.fill(ops)
	}
	if err := tree.EachEntry(ops, s.receiveEntry); err != nil {
		return err
	}
	if s.journal.Uncommitted() > 2*s.index.Used()+spareJournals*defaultJournalBytes {
		return errors.New("the data changes faster than it arrives")
	}
	return nil
}

// reserveFor makes sure that both the journal and its replay will fit.
func (s *Store) reserveFor(ops []tree.Op) error {
	dirs := map[string]bool{}
	need := demand{bytes: s.growth.bytes + tree.MaxBatch}
	for _, op := range ops {
		root, _ := s.folders.Locate(op.Path)
		if root == nil {
			return fmt.Errorf("%w: unknown folder", tree.ErrMalformed)
		}
		dirs[root.Name()] = true
		if op.Verb == tree.Put && s.index.Get(op.Path) == nil {
			need.inodes++
		}
	}
	adds := need.inodes > 0 || slices.ContainsFunc(ops, func(op tree.Op) bool { return op.Verb == tree.Write || op.Verb == tree.Move })
	if !adds && s.roomForPoint() > 0 {
		return nil
	}
	if need.inodes > 0 {
		need.inodes += s.growth.inodes
	}
	for dir := range dirs {
		if err := s.makeRoom(dir, need); err != nil {
			return err
		}
	}
	return s.makeRoom(s.Dir, demand{bytes: tree.MaxBatch})
}

func (s *Store) record(op tree.Op) error {
	if s.state.Phase == origin.Filling {
		s.applier.behind = true
		return s.applier.apply(op)
	}
	return s.journal.Add(op)
}

func (s *Store) grow(inodes int64) {
	if s.state.Phase != origin.Filling {
		s.growth.bytes += tree.BlockSize
		s.growth.inodes += inodes
	}
}

// check refuses an operation that a replay could not carry out.
func (s *Store) check(op tree.Op) error {
	old := s.index.Get(op.Path)
	placed := tree.IsRoot(op.Path) || s.index.Get(path.Dir(op.Path)).Is(tree.Dir)
	changesKind := op.Verb == tree.Put && old != nil && old.Kind != op.Meta.Kind
	if !placed || s.folders.Excludes(op.Path) || changesKind {
		return fmt.Errorf("%w: no place for %.80q", tree.ErrMalformed, op.Path)
	}
	if err := s.folders.CheckMeta(op.Path, op.Meta); err != nil {
		return err
	}
	// Within a version, one file may grow before another shrinks.
	return tree.CheckSize(s.index.Len()/2, s.index.Size()/2)
}

// excluded reports whether a path, or a directory above it, stays behind.
func (s *Store) excluded(p string) bool {
	return !tree.IsRoot(p) && (s.folders.Excludes(p) || s.excluded(path.Dir(p)))
}

func (s *Store) receiveEntry(op tree.Op, writes []tree.Op) error {
	if err := s.check(op); err != nil {
		return err
	}
	if op.Verb == tree.Move {
		return s.receiveMove(op)
	}
	if op.Verb == tree.Remove && isCompanion(op.Path) && s.hashes.Index != nil && s.hashes.Get(op.Path) != nil {
		s.urgent = true
	}
	if err := s.record(op); err != nil {
		s.index.Set(op.Path, nil) // its content is unknown now
		return err
	}
	if op.Verb == tree.Remove {
		s.index.Set(op.Path, nil)
		return nil
	}
	var file *os.File
	e := s.index.Get(op.Path)
	if e == nil {
		s.grow(1)
		if err := s.budget.Take(&tree.Entry{Meta: op.Meta}); err != nil {
			return err
		}
	} else if len(writes) > 0 && s.state.Phase != origin.Filling {
		file, _ = s.folders.Read(op.Path) // it may exist only in the journal; a nil file fails each read
		defer file.Close()
	}
	op.Meta.Owner = unique.Make(op.Meta.Owner).Value()
	e = e.Clone() // the stored hashes share it
	e.Put(op.Meta)
	for _, write := range writes {
		if err := s.receiveBlock(e, file, write); err != nil {
			return err
		}
	}
	s.index.Set(op.Path, e)
	return nil
}

// receiveBlock records only the bytes that differ, if it can find the block's previous content.
func (s *Store) receiveBlock(e *tree.Entry, file *os.File, op tree.Op) error {
	block := &s.blocks[0]
	old := &s.blocks[1]
	n := op.Offset / tree.BlockSize
	if op.Offset%tree.BlockSize != 0 || len(op.Data) != len(block.Within(n, e.Size)) {
		return fmt.Errorf("%w: a part of a block", tree.ErrMalformed)
	}
	clear(block[copy(block[:], op.Data):])
	oldHash := e.Hashes.At(n)
	hash := s.key.Hash(block)
	e.Hashes.Set(n, hash)
	if s.state.Phase == origin.Filling {
		s.states.PackArrival(hash, block)
		return s.record(op)
	}
	if oldHash == tree.Zero {
		s.grow(0)
	}
	known := s.cache.Get(oldHash, old) || (old.Read(file, n, e.Size) == nil && s.key.Hash(old) == oldHash)
	s.cache.Replace(oldHash, hash, block)
	if !known {
		return s.record(op)
	}
	for first := 0; first < len(op.Data); first++ {
		if old[first] == block[first] {
			continue
		}
		last := first
		for i := first; i < len(op.Data) && i <= last+patchGap; i++ {
			if old[i] != block[i] {
				last = i
			}
		}
		patch := op
		patch.Offset += int64(first)
		patch.Data = op.Data[first : last+1]
		if err := s.record(patch); err != nil {
			return err
		}
		first = last
	}
	return nil
}

// Commit ends a version. After a success the version survives a power cut.
func (s *Store) Commit(ctx context.Context, c Commit) (err error) {
	if c.ID != s.scanned || !c.Whole || c.Sums != s.index.Sums() {
		return fmt.Errorf("%w: the changes do not match the snapshot", tree.ErrMalformed)
	}
	joins := s.state.Phase == origin.Filling || s.state.Phase.Unique()
	if s.state.Phase == origin.Filling {
		err = s.endFilling(ctx, c)
	} else {
		err = s.commitJournal(ctx, c)
	}
	if err != nil {
		return err
	}
	if s.index == nil {
		return errChangedOutside
	}
	if joins {
		s.packBeforeReady(ctx, saved.BeforeJoin)
	}
	return nil
}

func (s *Store) endFilling(ctx context.Context, c Commit) error {
	if err := s.applier.finish(); err != nil {
		return err
	}
	if err := s.Record(s.index.Clone(), c.ID); err != nil {
		return err
	}
	s.state.EndFilling(c)
	return s.Checkpoint(ctx)
}

func (s *Store) commitJournal(ctx context.Context, c Commit) error {
	before := s.journal.Committed()
	if before == 0 {
		s.oldest = time.Now()
	}
	if err := s.journal.Commit(c); err != nil {
		return err
	}
	s.written += s.journal.Committed() - before
	s.urgent = s.urgent || s.journalCrowds()
	// Unique content may turn out to have no room to be kept, and then the version must not be confirmed.
	if s.state.Phase.Unique() || s.urgent || s.journal.Reaches(s.JournalBytes) || time.Since(s.oldest) >= pointEvery {
		return s.Checkpoint(ctx)
	}
	if !s.owesPoint() || !s.hashesFit() {
		return nil
	}
	// After an error the checkpoint tries again. It can tell an edit from damage, and can make room.
	if err := s.savePoint(ctx, s.newState(s.state.Reason), saved.BeforeReplay); err != nil && !IsFull(err) && ctx.Err() == nil {
		return s.Checkpoint(ctx)
	}
	return nil
}
