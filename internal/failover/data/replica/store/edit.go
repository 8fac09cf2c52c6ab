package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// differsFromSeal also notices what the sums leave out: an owner, or a write within the second of the last one.
func (s *Store) differsFromSeal(p string, e *tree.Entry) bool {
	known := s.hashes.Get(p)
	return known == nil || known.Meta != e.Meta
}

// hasOtherDate notices a write to a standby's file within the second of the last one. The stored date is the holder's,
// which the file system here may have rounded to microseconds or to seconds.
func (s *Store) hasOtherDate(p string, e *tree.Entry) bool {
	apart := time.Duration(e.ModTime - s.hashes.Get(p).OrEmpty().ModTime).Abs()
	return apart >= time.Microsecond && e.ModTime%int64(time.Second) != 0
}

// differingPaths returns the sorted paths at which the folders do not look as in the stored hashes.
func (s *Store) differingPaths(ctx context.Context) (paths []string, err error) {
	unseen := s.hashes.Clone()
	err = s.walk(ctx, func(p string, e *tree.Entry) error {
		if known := unseen.Get(p); known == nil || !sameOutline(p, known, e) {
			paths = append(paths, p)
		}
		unseen.Set(p, nil)
		return nil
	})
	paths = slices.AppendSeq(paths, unseen.Paths())
	slices.Sort(paths)
	return paths, err
}

// undoTouches gives the files of a standby their dates back, and reports whether nothing else differs. The scripts
// of packages touch files, and that is nobody's data.
func (s *Store) undoTouches(ctx context.Context, paths []string) (undone bool, err error) {
	if len(paths) == 0 || !s.state.Whole || s.state.StoppedCleanly(s.Behind()) || !s.hashesFit() {
		return false, nil
	}
	for _, p := range paths {
		found, err := s.stat(p)
		if err != nil {
			return false, err
		}
		known := s.hashes.Get(p)
		if !known.Is(tree.File) || !found.Is(tree.File) || known.Mode != found.Mode || !s.hasStoredContent(ctx, p, found) {
			return false, nil
		}
	}
	for _, p := range paths {
		if err := s.applier.apply(tree.Op{Verb: tree.Put, Path: p, Meta: s.hashes.Get(p).Meta}); err != nil {
			return false, fmt.Errorf("put the date of a file back: %w", err)
		}
	}
	return true, s.applier.finish()
}

// noteEdit takes the result of differingPaths, before the state learns of the change.
func (s *Store) noteEdit(paths []string) {
	paths, emptied := s.outsideEmptyFolders(paths)
	var names []string
	for _, p := range paths {
		names = append(names, slices.Min(family(p))) // the name of a database is the shortest
	}
	slices.Sort(names)
	s.state.NameEdit(slices.Compact(names), emptied, s.hashesFit())
}

// outsideEmptyFolders leaves out the paths of a folder that has no file left. That is no data to bring back.
// emptied is such a folder that had a file, or "".
func (s *Store) outsideEmptyFolders(paths []string) (rest []string, emptied string) {
	rest = slices.Clone(paths)
	for _, root := range s.folders.Roots() {
		if filled, err := s.folders.Filled(root); err != nil || filled {
			continue
		}
		rest = slices.DeleteFunc(rest, func(p string) bool { return fspath.Within(p, root) })
		if slices.ContainsFunc(paths, func(p string) bool { return fspath.Within(p, root) && s.hashes.Get(p).Is(tree.File) }) {
			emptied = origin.AsInJSON(s.folders.Abs(root))
		}
	}
	return rest, emptied
}

// editedFile returns the one file that a person has changed, with the other files of its database. Several files
// may only fit each other, so it returns nil for those.
func (s *Store) editedFile() (files map[string]*tree.Entry, err error) {
	d := s.state.Edit
	if s.state.EditName(s.folders.Abs) == "" || d.Folder != "" || d.Count != 1 {
		return nil, nil
	}
	files = map[string]*tree.Entry{}
	for _, p := range family(string(d.Path)) {
		e, err := s.stat(p)
		if err != nil {
			return nil, err
		}
		if e != nil {
			files[p] = e
		}
	}
	if e := files[string(d.Path)]; e == nil || e.Kind == tree.Dir {
		return nil, nil
	}
	return files, nil
}

// keepEdit is keep for the replay of a repair. It saves one edited file by itself, so that its restore leaves the
// newer data of the service alone. named reports whether the edit needs no other saved state.
func (s *Store) keepEdit(ctx context.Context, affected effects) (named bool, err error) {
	lost := affected.losses()
	files, err := s.editedFile()
	if err != nil {
		return false, err
	}
	if files == nil {
		err = s.keep(ctx, lost)
		return len(lost) > 0, err
	}
	replaced := false
	for p, e := range files {
		replaced = replaced || lost[p] != nil || (affected[p] != nil && affected[p].new.Kind != 0 && affected[p].new.Mode != e.Mode)
	}
	if !replaced { // the holder has got the same edit
		return true, nil
	}
	return true, s.keepPart(ctx, files, packstore.Edited)
}

// takeEdit records that the folders have changed from outside, and now have this outline.
func (s *Store) takeEdit(ctx context.Context, outline uint64) error {
	if s.hashes.Index != nil && (s.hashesFit() || s.state.Reason == packstore.Edited) {
		paths, err := s.differingPaths(ctx)
		if err != nil && (!s.state.Phase.Author() || ctx.Err() != nil) {
			return err
		}
		undone, err := s.undoTouches(ctx, paths)
		if err != nil {
			return err
		}
		if undone {
			return nil
		}
		s.noteEdit(paths)
	} else {
		s.state.ForgetEdit()
	}
	change := origin.Change{Outline: outline, NewestFile: s.extent.Changed, Behind: s.Behind()}
	if s.hasConfirmedJournal() {
		var err error
		change.InJournal, err = s.editedInJournal(ctx)
		if err != nil && !errors.Is(err, journal.ErrDamaged) {
			return err
		}
		change.KeepsJournal = err == nil
	}
	s.letGo()
	s.state.TakeEdit(change, time.Now())
	return s.settle()
}

// hasConfirmedJournal reports whether the journal has versions on which the holder relies, and hashes to check them against.
func (s *Store) hasConfirmedJournal() bool {
	if !s.Behind() || s.hashes.Index == nil {
		return false
	}
	shared := s.hashesFit() && !s.state.Phase.Unique()
	return shared || s.state.Phase == origin.Tainted
}

// The journal of a standby has patches for the files as they were. If a person changes such a file, the patches
// must not be mixed into it, but they may be the newest data that exists. So the journal waits. If the edit is
// undone, the copy is whole again. Otherwise all other files get their versions when newer data is about to
// arrive, or when the person accepts the folders.

// editedInJournal returns the paths that the journal cannot be applied to, because a person has changed them or
// another file of their database.
func (s *Store) editedInJournal(ctx context.Context) ([][]byte, error) {
	affected, err := s.affected()
	if err != nil {
		return nil, err
	}
	edited := map[string]bool{}
	for _, changed := range slices.Collect(maps.Keys(affected)) {
		for _, p := range family(changed) {
			e, err := s.effectAt(affected, p)
			if err != nil {
				return nil, err
			}
			if s.hasStoredContent(ctx, p, e.old) {
				continue
			}
			for _, lost := range append(family(changed), e.movedTo, e.movedFrom) {
				edited[lost] = true
			}
		}
	}
	delete(edited, "")
	paths := slices.Sorted(maps.Keys(edited))
	if len(paths) > origin.MaxEdited {
		paths = s.folders.Roots()
	}
	var names [][]byte
	for _, p := range paths {
		names = append(names, []byte(p))
	}
	return names, ctx.Err()
}

// hasStoredContent reports whether an entry differs from the stored one in its mode or date at most.
func (s *Store) hasStoredContent(ctx context.Context, p string, found *tree.Entry) bool {
	known := s.hashes.Get(p)
	switch {
	case known == nil || found == nil:
		return known == nil && found == nil
	case sameOutline(p, known, found):
		return true
	case known.Kind != found.Kind || known.Size != found.Size || known.Target != found.Target:
		return false
	}
	read := found.Clone()
	err := s.folders.HashFile(ctx, tree.KeyOf(s.hashes.id), p, read)
	return err == nil && read.Hashes.Sum() == known.Hashes.Sum()
}

// MergeEdits ends the wait of the journal. The edited files stay as they are, and all others get the last version.
func (s *Store) MergeEdits(ctx context.Context) error {
	if !s.state.WaitsForEdits() {
		return nil
	}
	if err := s.replayJournal(ctx); err != nil {
		return err
	}
	return s.Verify(ctx) // the folders are not that version
}

// skippedByReplay returns a test for the edited files.
func (s *Store) skippedByReplay() func(p string) bool {
	edited := map[string]bool{}
	for _, p := range s.state.EditedInJournal {
		edited[string(p)] = true
	}
	return func(p string) bool { return len(edited) > 0 && (edited[p] || tree.Below(p, edited)) }
}

// replayUnedited visits the operations of the journal, except for those on edited files.
func (s *Store) replayUnedited(visit func(tree.Op) error) error {
	skipped := s.skippedByReplay()
	return s.journal.Replay(func(op tree.Op) error {
		if skipped(op.Path) {
			return nil
		}
		return visit(op)
	})
}
