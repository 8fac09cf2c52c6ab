package store

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/history"
	"github.com/edgeraft/edgeraft/internal/data/replica/retention"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// The content of the folders becomes a restore point when the journal gets a version that differs from it, or at
// the latest before a replay, the program or a person changes it.

// newState describes the content of the folders.
func (s *Store) newState(reason Reason) history.State {
	return history.State{
		Summary: history.Summary{Time: cmp.Or(s.state.Time, time.Now()), Reason: reason},
		Made:    time.Now(), Runtime: s.upkeep.runtime(), Lineage: tree.Lineage(s.hashes.id), Folders: s.state.dirs(),
	}
}

// save stores a state under a new number, unless it repeats the last one of its kind, as after an interruption or
// in a crash loop.
func (s *Store) save(state history.State, index *tree.Index, lent map[string]bool) (number uint64, err error) {
	alike := slices.DeleteFunc(s.history.List(), func(other history.State) bool { return other.Kept != state.Kept })
	if n := len(alike); n > 0 && repeats(alike[n-1], state, index) {
		return alike[n-1].Number, nil
	}
	if state.Kept && len(alike) >= maxKept {
		return 0, errTooManyKept
	}
	state.Number = s.state.nextNumber()
	if err := s.history.Save(state, index, lent); err != nil {
		return 0, err
	}
	if state.Kept {
		s.state.KeptBytes += index.Used()
		s.state.Cleaned = -cleanEvery // which measures that
	}
	return state.Number, nil
}

func repeats(earlier, state history.State, index *tree.Index) bool {
	ordinary := state.Reason == Routine || state.Reason == Takeover
	if earlier.Lacks != "" || !sameFiles(earlier.Sums, index.Sums()) {
		return false
	}
	return ordinary || (earlier.Reason == state.Reason && earlier.Edit == state.Edit && earlier.Time.Equal(state.Time))
}

// savePoint makes the folders a restore point. What it cannot pack within the limit is borrowed.
func (s *Store) savePoint(ctx context.Context, state history.State, limit effort) error {
	if s.roomForPoint() <= 0 {
		return ErrFull
	}
	if err := s.packAhead(ctx, limit); err != nil {
		return err
	}
	number, err := s.save(state, s.hashes.Index, s.backlog.lent)
	if err != nil {
		return err
	}
	s.state.noteSaved(number)
	return nil
}

// roomForPoint includes half of the reserve, so that a nearly full disk can still go on. A restore gets all of it.
func (s *Store) roomForPoint() int64 {
	if s.restoring {
		return s.room() - s.growth.bytes + s.Reserve - takeoverBytes
	}
	return s.room() - s.growth.bytes + s.Reserve/2
}

// owesPoint reports whether the next replay would overwrite content that has no saved state.
func (s *Store) owesPoint() bool {
	differs := s.state.Loss.unsaved() || !sameFiles(s.journal.Last().Sums, s.state.Sums)
	return s.Behind() && differs && !s.state.Saved && !s.state.Time.IsZero()
}

// saveBeforeChange is called before the folders leave the Store's control. Nothing must prevent that, so a version
// that cannot be saved gets no point.
func (s *Store) saveBeforeChange(ctx context.Context, reason Reason) {
	if !s.hashesFit() || s.state.Replaying > 0 || !s.state.Phase.whole() {
		return
	}
	state := s.newState(cmp.Or(s.state.reasonForAll(), reason))
	known := slices.ContainsFunc(s.history.List(), func(other history.State) bool { return !other.Kept && repeats(other, state, s.hashes.Index) })
	if !known && !s.state.Phase.author() && !s.state.Saved {
		_ = s.savePoint(ctx, state, beforeStart)
	} else if len(s.borrowedKeys()) > 0 {
		_ = s.packAhead(ctx, beforeStart)
	}
}

// preserve saves what a replay will overwrite. Older restore points make room for that if they must.
func (s *Store) preserve(ctx context.Context, affected effects) error {
	if err := s.recoverHashes(ctx, s.journal.Last().ID); err != nil {
		return err
	}
	var named bool
	if s.state.stays() {
		var err error
		named, err = s.keepEdit(ctx, affected)
		if err != nil && (s.state.Reason != Replaced || !IsFull(err)) {
			return err
		}
	}
	state := s.newState(s.state.reasonForAll())
	if !named && !s.restoring { // the person has only removed files
		state.Edit = s.editName()
	}
	for {
		err := s.saveOverwritten(ctx, state, affected)
		if !IsFull(err) || s.restoring || s.migrating() {
			return err
		}
		points := len(s.history.List())
		if err := s.shrink(ctx, history.Lender{Index: s.hashes.Index}, retention.Shortage{Bytes: s.pointBytes() / 2, Urgent: true}); err != nil {
			return err
		}
		switch {
		case len(s.history.List()) < points:
		case s.state.Phase.unique() && !s.state.Saved:
			return err
		default:
			s.state.ShortenedAt = time.Now()
			return nil
		}
	}
}

func (s *Store) saveOverwritten(ctx context.Context, state history.State, affected effects) error {
	owed := s.owesPoint() && len(affected) > 0
	lineages := s.borrowedKeys()
	if owed {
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
	return s.savePoint(ctx, state, beforeReplay)
}

// borrowedKeys returns the lineages of the states that may need blocks of the folders.
func (s *Store) borrowedKeys() map[string]bool {
	lineages := map[string]bool{}
	for _, state := range s.history.List() {
		if !state.StandsAlone() {
			lineages[state.Lineage] = true
		}
	}
	if s.migrating() {
		lineages[tree.Lineage(s.state.Anchor.HashesID)] = true
	}
	return lineages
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
	k := packer{history: s.history, index: index, paths: index.SortedPaths(), skip: func(p string, n int64, hash uint64) bool {
		// The only copy of a block must not rely on a pack that nobody has checked. Add does that.
		return !affected[p].overwrites(n) || (!s.state.Phase.unique() && s.history.Has(hash))
	}}
	return s.packFolders(ctx, &k, lineage, s.roomForPoint(), toTheEnd)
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
	if !sameFiles(found.Sums(), s.state.Sums) {
		return damageError{path: s.folders.Roots()[0]}
	}
	return s.Record(found, id)
}
