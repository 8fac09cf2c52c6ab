package store

import (
	"cmp"
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The content of the folders becomes a restore point when the journal gets a version that differs from it, or at
// the latest before a replay, the program or a person changes it.

// newState describes the content of the folders.
func (s *Store) newState(reason packstore.Reason) packstore.State {
	return packstore.State{
		Summary: packstore.Summary{Time: cmp.Or(s.state.Time, time.Now()), Reason: reason},
		Lineage: tree.Lineage(s.hashes.id), Folders: s.state.Dirs(),
	}
}

// savePoint makes the folders a restore point. What it cannot pack within the limit is borrowed.
func (s *Store) savePoint(ctx context.Context, state packstore.State, limit saved.Effort) error {
	if s.roomForPoint() <= 0 {
		return ErrFull
	}
	number, err := s.states.SavePoint(ctx, state, limit)
	if err != nil {
		return err
	}
	s.state.NoteSaved(number)
	return nil
}

// roomForPoint includes half of the reserve, so that a nearly full disk can still go on. During a restore, and
// while points are outside of the packs, it includes all of the reserve, because no point may end then.
func (s *Store) roomForPoint() int64 {
	if s.restoring || s.states.HasOutside() {
		return s.room() - s.growth.bytes + s.Reserve - takeoverBytes
	}
	return s.room() - s.growth.bytes + s.Reserve/2
}

// owesPoint reports whether the next replay would overwrite content that has no saved state.
func (s *Store) owesPoint() bool {
	differs := s.state.Loss.Unsaved() || !s.journal.Last().Sums.SameFiles(s.state.Sums)
	return s.Behind() && differs && !s.state.Saved && !s.state.Time.IsZero()
}

// saveBeforeChange is called before the folders leave the Store's control. Nothing must prevent that, so a version
// that cannot be saved gets no point.
func (s *Store) saveBeforeChange(ctx context.Context, reason packstore.Reason) {
	if !s.hashesFit() || s.state.Replaying > 0 || !s.state.Phase.Whole() {
		return
	}
	state := s.newState(cmp.Or(s.state.ReasonForAll(), reason))
	damaged := s.states.CheckNewest()
	if !s.states.Repeats(state) && !s.state.Phase.Author() && !s.state.Saved {
		_ = s.savePoint(ctx, state, saved.BeforeStart)
	} else if len(s.states.BorrowingLineages()) > 0 || damaged {
		_ = s.states.PackAhead(ctx, saved.BeforeStart)
	}
}

// preserve saves what a replay will overwrite. Older restore points make room for that if they must.
func (s *Store) preserve(ctx context.Context, affected effects, recovered []trash.Move) error {
	if err := s.recoverHashes(ctx, s.journal.Last().ID); err != nil {
		return err
	}
	s.state.DoubtSaved()
	var named bool
	if s.state.MustKeep() {
		var err error
		named, err = s.keepEdit(ctx, affected)
		if err != nil && (s.state.Reason != packstore.Replaced || !IsFull(err)) {
			return err
		}
	}
	state := s.newState(s.state.ReasonForAll())
	if !named && !s.restoring { // the person has only removed files
		state.Edit = s.state.EditName(s.folders.Abs)
	}
	s.chooseTrashed(affected)
	// The size of the compressed blocks is not known in advance.
	for need := (saved.Need{Dir: s.Dir, Bytes: takeoverBytes, Level: retention.Urgent, KeepBlocksOf: s.hashes.Index}); ; need.Bytes *= 2 {
		err := s.saveOverwritten(ctx, state, affected)
		if err == nil {
			err = s.planTrash(affected, recovered)
		}
		if !IsFull(err) || s.restoring || s.states.HasOutside() {
			return err
		}
		points := len(s.states.List())
		missing := need.Bytes
		if mayHelp := s.roomForPoint()+s.states.Freeable(s.Dir) > 0; mayHelp || len(s.states.BorrowingLineages()) > 0 {
			var freeErr error
			if missing, freeErr = s.states.Free(ctx, need); freeErr != nil {
				return freeErr
			}
		}
		switch {
		case missing == 0 || len(s.states.List()) < points:
		case s.state.Phase.Unique() && !s.state.Saved:
			return err
		default:
			s.state.NoteShortened(time.Now())
			return nil
		}
	}
}

// preserveTainted saves what it can of folders that are no version. After an error a state lacks a file, and a finding says so.
func (s *Store) preserveTainted(ctx context.Context, affected effects) {
	s.chooseTrashed(affected)
	for lineage := range s.states.BorrowingLineages() {
		_ = s.packOverwritten(ctx, affected, lineage)
	}
	_ = s.planTrash(affected, nil)
}

func (s *Store) saveOverwritten(ctx context.Context, state packstore.State, affected effects) error {
	owed := s.owesPoint() && len(affected) > 0
	lineages := s.states.BorrowingLineages()
	if owed || s.states.HasLineage(state.Lineage) { // also a state that stands alone may have a damaged copy
		lineages[state.Lineage] = true
	}
	for lineage := range lineages {
		if err := s.packOverwritten(ctx, affected, lineage); err != nil {
			return err
		}
	}
	if !owed {
		return nil
	}
	return s.savePoint(ctx, state, saved.BeforeReplay)
}

// packOverwritten adds the blocks that a replay destroys, with the key of a lineage.
func (s *Store) packOverwritten(ctx context.Context, affected effects, lineage string) error {
	files := map[string]*tree.Entry{}
	for p, e := range affected {
		if e.old.Is(tree.File) && !affected.isRenamed(p) {
			files[p] = e.old
		}
	}
	index, err := s.hashed(ctx, files, lineage)
	if err != nil {
		return err
	}
	overwritten := func(p string, n int64) bool { return affected[p].overwrites(n) }
	return s.states.PackBlocks(ctx, saved.Blocks{Index: index, Lineage: lineage, Wanted: overwritten}, s.roomForPoint())
}

// hashed returns some entries of the folders with their hashes. It reads the files unless the stored ones fit.
func (s *Store) hashed(ctx context.Context, entries map[string]*tree.Entry, id string) (*tree.Index, error) {
	known := cmp.Or(s.Present(id), new(tree.Index))
	index := new(tree.Index)
	for p, e := range entries {
		if e == nil {
			return nil, errChangedOutside
		}
		e = e.Clone()
		if stored := known.Get(p); stored != nil {
			e.Hashes = stored.Clone().Hashes
		} else if err := s.folders.HashFile(ctx, tree.KeyOf(id), p, e); err != nil {
			return nil, err
		}
		index.Set(p, e)
	}
	return index, nil
}

// recoverHashes reads the folders if their hashes are damaged, or were never stored. The sums of the state then
// vouch for the content.
func (s *Store) recoverHashes(ctx context.Context, id string) error {
	if s.hashesFit() {
		return nil
	}
	found, _, err := s.readAll(ctx, tree.KeyOf(id), new(tree.Index))
	if err != nil {
		return err
	}
	if !found.Sums().SameFiles(s.state.Sums) {
		return saved.DamageError{Path: s.folders.Roots()[0]}
	}
	return s.Record(found, id)
}
