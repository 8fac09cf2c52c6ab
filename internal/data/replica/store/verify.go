package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/journal"
	"github.com/edgeraft/edgeraft/internal/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

func marksOf(folders *tree.Folders) (marks []origin.Mark, err error) {
	if err := folders.InPlace(); err != nil {
		return nil, err
	}
	for i, root := range folders.Roots() {
		e, err := folders.Stat(root)
		if err != nil {
			return nil, err
		}
		dir := folders.Dirs[i]
		if e == nil {
			return nil, fmt.Errorf("%s: %w", dir, tree.ErrReplaced)
		}
		filled, err := folders.Filled(root)
		// What cannot be listed is not empty. A walk reports the error where it matters.
		marks = append(marks, origin.Mark{
			Path: origin.AsInJSON(dir), Mount: origin.AsInJSON(tree.MountOf(dir)), Bind: origin.AsInJSON(tree.BindOf(dir)), Disk: tree.DiskOf(dir),
			Inode: e.Stamp.Inode, Filled: filled || err != nil,
		})
	}
	return marks, nil
}

// Filled reports whether any folder has a file.
func (s *Store) Filled() bool {
	if s.index != nil && s.state.Phase == origin.Filling { // a listing for each batch would cost more than the batch
		for _, e := range s.index.All() {
			if e.Kind != tree.Dir {
				return true
			}
		}
	}
	marks, err := marksOf(s.folders)
	return err != nil || slices.ContainsFunc(marks, func(m origin.Mark) bool { return m.Filled })
}

// NoteFilled records which folders the running program has filled, so that an empty one counts as lost later.
func (s *Store) NoteFilled() error {
	marks, err := marksOf(s.folders)
	if err != nil {
		return err
	}
	return s.noteMarks(marks)
}

// NoteFilledIn is NoteFilled for a version of the program. Unlike the folders, that cannot show the work of a person
// who has just stopped it. An index without entries is no version.
func (s *Store) NoteFilledIn(version *tree.Index) error {
	roots := s.folders.Roots()
	if version.Len() == 0 || len(roots) != len(s.state.Folders) {
		return nil
	}
	filled := map[string]bool{}
	for p, e := range version.All() {
		if e.Kind != tree.Dir {
			root, _, _ := strings.Cut(p, "/")
			filled[root] = true
		}
		if len(filled) == len(roots) {
			break
		}
	}
	marks := slices.Clone(s.state.Folders)
	for i, root := range roots {
		marks[i].Filled = filled[root]
	}
	return s.noteMarks(marks)
}

func (s *Store) noteMarks(marks []origin.Mark) error {
	if !s.state.FollowProgram(marks) {
		return nil
	}
	return s.saveState()
}

// Extent is the amount of data in the folders.
type Extent struct {
	Size    int64     `json:"size"`
	Entries int       `json:"entries"` // with the folders themselves, so 0 stands for unknown
	Changed time.Time `json:"changed,omitzero"`
	Dirs    int       `json:"-"`
}

// Add counts an entry.
func (x *Extent) Add(e *tree.Entry) {
	x.Size += e.Size
	x.Entries++
	if e.Kind == tree.Dir {
		x.Dirs++
	}
	if at := time.Unix(0, e.ModTime); e.Kind == tree.File && at.After(x.Changed) {
		x.Changed = at
	}
}

// Extent returns that of the last version, or else what the last look at the folders has found.
func (s *Store) Extent() Extent {
	x := s.extent
	if s.index != nil && s.state.Phase == origin.Following && !s.journal.MidVersion() {
		x.Size = s.index.Size()
		x.Entries = s.index.Len()
		if s.Behind() {
			x.Changed = s.Copy().Time
		}
	}
	return x
}

// Verify compares the folders with the state. It reads only files that show a sign of a write.
func (s *Store) Verify(ctx context.Context) error {
	if err := s.verifyMarks(ctx); err != nil {
		return err
	}
	if s.state.Phase == origin.Filling || s.state.Replaying > 0 {
		return nil
	}
	var outline uint64
	var extent Extent
	var written bool
	listed := s.state.Whole && s.hashesFit() && !s.state.Phase.Author()
	sealed := s.state.Phase == origin.HandedOver && s.state.StoppedCleanly(s.Behind()) && s.hashesFit() && !s.hashesUnproven()
	err := s.walk(ctx, func(p string, e *tree.Entry) error {
		written = written || (sealed && s.differsFromSeal(p, e))
		written = written || (listed && s.hasOtherDate(p, e))
		outline += tree.SumsOf(p, e).Outline
		extent.Add(e)
		return nil
	})
	// A file that cannot be replicated must not keep the program from the only copy.
	if err != nil && (!s.state.Phase.Author() || ctx.Err() != nil) {
		return err
	}
	s.extent = extent
	if outline == s.state.Sums.Outline && !written {
		return nil
	}
	removed, err := s.removeStaleCompanions(ctx)
	if err != nil {
		return err
	}
	if removed {
		return nil
	}
	if s.state.WaitsForEdits() && s.state.UndoEdit(outline, s.hashes.Index) {
		return s.saveState()
	}
	return s.takeEdit(ctx, outline)
}

// takeEdit records that the folders have changed from outside, and now have this outline.
func (s *Store) takeEdit(ctx context.Context, outline uint64) error {
	if s.hashes.Index != nil && (s.hashesFit() || s.state.Reason == history.Edited) {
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

// removeStaleCompanions handles a standby of format 1, where --exclude could leave the WAL of an earlier
// state beside a database. It keeps those files, and reports whether they were the only difference.
func (s *Store) removeStaleCompanions(ctx context.Context) (removed bool, err error) {
	if s.state.Format != 1 || s.state.Phase != origin.Following {
		return false, nil
	}
	stale, err := s.folders.StaleCompanions(ctx, s.state.Sums.Outline)
	if err != nil {
		return false, err
	}
	if len(stale) == 0 {
		return false, nil
	}
	paths := slices.Collect(maps.Keys(stale))
	if err := s.keepPart(ctx, stale, history.Failover); err != nil {
		return false, err
	}
	for _, p := range paths {
		if err := s.applier.apply(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
			return false, err
		}
	}
	return true, s.applier.finish()
}

// hasConfirmedJournal reports whether the journal has versions on which the holder relies, and hashes to check them against.
func (s *Store) hasConfirmedJournal() bool {
	if !s.Behind() || s.hashes.Index == nil {
		return false
	}
	shared := s.hashesFit() && !s.state.Phase.Unique()
	return shared || s.state.Phase == origin.Tainted
}

// letGo precedes a transition after which the folders are no longer what the state describes, and settle follows it.
func (s *Store) letGo() {
	s.DropScan()
	s.saveBeforeChange(context.Background(), history.Routine)
}

// settle saves the state. Only tainted folders keep their journal.
func (s *Store) settle() error {
	if s.state.Phase == origin.Tainted {
		return s.saveState()
	}
	return s.emptyJournal()
}

// hasFormerlyExcluded reports whether a copy has files that only the patterns of the state exclude. What
// cannot be listed may have some.
func (s *Store) hasFormerlyExcluded(ctx context.Context) bool {
	former := tree.Layout{Exclude: s.state.Exclude}
	return len(former.Exclude) > 0 && s.folders.WalkAll(ctx, func(p string, _ *tree.Entry) error {
		if former.Excludes(p) {
			return fs.ErrExist
		}
		return nil
	}) != nil
}
