package store

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Scanned reports whether the Store can receive the data with this ID.
func (s *Store) Scanned(id string) bool { return s.index != nil && s.scanned == id }

// DropScan drops the result of Scan.
func (s *Store) DropScan() {
	s.index = nil
	s.cache = nil
}

// Present returns the stored hashes if they describe the folders with the key of this ID, and otherwise nil.
func (s *Store) Present(id string) *tree.Index {
	if !s.hashesFit() || !s.hashes.keyed(id) {
		return nil
	}
	return s.hashes.Index
}

// Scan looks at all files, so that the Store can receive the data with this ID. It reads them unless they are
// a version whose hashes are stored. Scrub then has to go on with the search for damage.
func (s *Store) Scan(ctx context.Context, id string) error {
	s.DropScan()
	if err := s.Checkpoint(ctx); err != nil {
		return err
	}
	if err := s.MergeEdits(ctx); err != nil {
		return err
	}
	s.scrub = scrub{}
	if s.hasVersion(id) {
		s.scrub.paths = s.hashes.SortedPaths()
		if err := s.Scrub(ctx); err != nil {
			return err
		}
	}
	known := new(tree.Index)
	if s.hasVersion(id) { // unless that has found damage
		known = s.hashes.Index
	}
	s.key = tree.KeyOf(id)
	index, changed, err := s.readAll(ctx, s.key, known)
	if err != nil {
		return err
	}
	if err := s.noteCorrupt(id, index); err != nil {
		return err
	}
	if err := s.judge(id, index, changed); err != nil {
		return err
	}
	if s.state.Phase != origin.Filling {
		if err := s.Record(index.Clone(), id); err != nil {
			return err
		}
		s.state.NoteScan(index.Sums())
		if err := s.saveState(); err != nil {
			return err
		}
	}
	s.index = index
	s.scanned = id
	s.cache = new(tree.Cache)
	return nil
}

// hasVersion reports whether the folders are a version that another device has too, with its stored hashes.
func (s *Store) hasVersion(id string) bool {
	return (s.state.Phase == origin.Following || s.state.Phase == origin.HandedOver) && s.state.Replaying == 0 && s.Present(id) != nil
}

// readAll hashes and flushes the files, except for those that look as they do in known. changed is the time of
// the last change to any.
func (s *Store) readAll(ctx context.Context, key tree.Key, known *tree.Index) (index *tree.Index, changed time.Time, err error) {
	index = new(tree.Index)
	var newest int64
	err = s.walk(ctx, func(p string, e *tree.Entry) error {
		newest = max(newest, e.Stamp.Changed)
		if err := s.budget.Take(e); err != nil {
			return err
		}
		switch stored := known.Get(p); {
		case stored == nil || !sameOutline(p, stored, e):
		case stored.Meta == e.Meta:
			index.Share(p, known)
			return nil
		default:
			e.Hashes = stored.Clone().Hashes
			index.Set(p, e)
			return nil
		}
		if e.Kind != tree.Link {
			s.applier.unflushed.Add(p) // a killed process may have left it in the page cache
		}
		err := s.folders.HashFile(ctx, key, p, e)
		index.Set(p, e)
		return err
	})
	if err == nil {
		err = s.applier.finish()
	}
	return index, time.Unix(0, newest), err
}

// judge makes the folders foreign if a Scan has found content that the Store did not put there.
func (s *Store) judge(id string, found *tree.Index, lastChange time.Time) error {
	switch {
	case s.state.Phase == origin.Filling:
		own, err := s.filledUntil()
		if err != nil {
			return err
		}
		if !lastChange.After(own) {
			return nil // the first copy has made all changes
		}
		s.letGo()
		s.state.AbortFilling(lastChange)
		return s.settle()
	case found.Sums().Outline != s.state.Sums.Outline:
		return errChangedOutside // during the Scan
	case s.Present(id) != nil:
		for _, p := range found.Differing(s.hashes.Index) {
			if found.Get(p).OrEmpty().Hashes.Sum() != s.hashes.Get(p).OrEmpty().Hashes.Sum() {
				return s.MarkCorrupt(p)
			}
		}
	case s.state.Phase == origin.Authoring && s.hashes.keyed(id):
		return s.judgeAuthored(id, found)
	case !s.state.Phase.Unique() && tree.Lineage(s.state.ID) == tree.Lineage(id) && found.Sums().Content != s.state.Sums.Content:
		return s.MarkCorrupt(s.folders.Roots()[0])
	}
	return nil
}

// judgeAuthored is judge for files that the program has left here.
func (s *Store) judgeAuthored(id string, found *tree.Index) error {
	differing := s.unexpected(found)
	switch {
	case len(differing) == 0:
		return nil
	case s.hashesUnproven():
		s.state.KeepMissed(s.folders.Abs(differing[0]))
		return s.saveState()
	case id != s.state.ID: // the rest may be a person's newest data, which must stay
		return s.NoteDamage(differing[0])
	}
	return s.MarkCorrupt(differing[0])
}
