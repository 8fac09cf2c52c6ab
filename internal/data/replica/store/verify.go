package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

func (s *Store) marks() (marks []folderMark, err error) {
	if err := s.folders.InPlace(); err != nil {
		return nil, err
	}
	for i, root := range s.folders.Roots() {
		e, err := s.folders.Stat(root)
		if err != nil {
			return nil, err
		}
		dir := s.Layout.Dirs[i]
		if e == nil {
			return nil, fmt.Errorf("%s: %w", dir, tree.ErrReplaced)
		}
		filled, err := s.folders.Filled(root)
		// What cannot be listed is not empty. A walk reports the error where it matters.
		marks = append(marks, folderMark{Path: asInJSON(dir), Mount: asInJSON(tree.MountOf(dir)), Inode: e.Stamp.Inode, Filled: filled || err != nil})
	}
	return marks, nil
}

// Filled reports whether any folder has a file.
func (s *Store) Filled() bool {
	if s.index != nil && s.state.Phase == filling { // a listing for each batch would cost more than the batch
		for _, e := range s.index.All() {
			if e.Kind != tree.Dir {
				return true
			}
		}
	}
	marks, err := s.marks()
	return err != nil || slices.ContainsFunc(marks, func(m folderMark) bool { return m.Filled })
}

// NoteFilled records which folders the running program has filled, so that an empty one counts as lost later.
func (s *Store) NoteFilled() error {
	marks, err := s.marks()
	if err != nil || slices.Equal(marks, s.state.Folders) {
		return err
	}
	s.state.Folders = marks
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
	if s.index != nil && s.state.Phase == following && !s.journal.midVersion() {
		x.Size = s.index.Size()
		x.Entries = s.index.Len()
		if s.Behind() {
			x.Changed = s.Copy().Time
		}
	}
	return x
}

// verify compares the folders with the state, without reading a file.
func (s *Store) verify(ctx context.Context) error {
	if err := s.verifyMarks(ctx); err != nil {
		return err
	}
	if s.state.Phase == filling || s.state.Replaying > 0 {
		return nil
	}
	var outline uint64
	var extent Extent
	err := s.walk(ctx, func(p string, e *tree.Entry) error {
		outline += tree.SumsOf(p, e).Outline
		extent.Add(e)
		return nil
	})
	// A file that cannot be replicated must not keep the program from the only copy.
	if err != nil && (!s.state.Phase.author() || ctx.Err() != nil) {
		return err
	}
	s.extent = extent
	if outline == s.state.Sums.Outline {
		return nil
	}
	if removed, err := s.removeStaleCompanions(ctx); removed || err != nil {
		return err
	}
	if s.undoesEdits(outline) {
		s.state.Sums = s.hashes.Sums()
		s.state.Reason = Routine
		s.state.Edited = nil
		s.state.enter(following)
		return s.saveState()
	}
	next, edited, err := s.phaseAfterEdit(ctx)
	if err != nil {
		return err
	}
	reason := Edited
	if s.state.Phase == authoring || !s.state.Whole {
		reason = s.state.Reason
	}
	if err := s.leave(reason, next); err != nil {
		return err
	}
	s.state.Edited = edited
	s.state.Sums = tree.Sums{Outline: outline}
	s.state.Time = s.state.lastChange(extent.Changed, time.Now())
	return s.settle()
}

// removeStaleCompanions handles a standby of format 1, where --exclude could leave the WAL of an earlier
// state beside a database. It keeps those files, and reports whether they were the only difference.
func (s *Store) removeStaleCompanions(ctx context.Context) (removed bool, err error) {
	if s.state.Format != 1 || s.state.Phase != following {
		return false, nil
	}
	stale, err := s.folders.StaleCompanions(ctx, s.state.Sums.Outline)
	if err != nil || len(stale) == 0 {
		return false, err
	}
	paths := slices.Collect(maps.Keys(stale))
	if err := s.keepPart(stale, Failover, 0); err != nil {
		return false, err
	}
	for _, p := range paths {
		if err := s.applier.apply(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
			return false, err
		}
	}
	return true, s.applier.finish()
}

// lastChange estimates when the folders got their present content. The dates of files may be any.
func (s *state) lastChange(newestFile, now time.Time) time.Time {
	switch {
	case newestFile.After(now):
		return now
	case s.ID != "" && newestFile.Before(s.Time):
		newestFile = s.Time
	}
	if s.Phase.author() && newestFile.Before(s.Started) {
		return s.Started
	}
	return cmp.Or(newestFile, s.Time)
}

// phaseAfterEdit decides what becomes of the journal when somebody has changed the files. edited is for the
// field Edited.
func (s *Store) phaseAfterEdit(ctx context.Context) (_ phase, edited [][]byte, err error) {
	confirmed := s.state.Phase == tainted || (s.hashesFit() && !s.state.Phase.unique())
	switch {
	case s.journal.committed == 0 && s.state.Phase.author():
		return authoring, nil, nil
	case s.journal.committed == 0 || !confirmed || s.hashes.Index == nil:
		return foreign, nil, nil
	}
	edited, err = s.editedInJournal(ctx)
	if errors.Is(err, errDamaged) {
		return foreign, nil, nil
	}
	return tainted, edited, err
}

// leave records that the folders are no longer what the state describes. The caller then calls settle.
func (s *Store) leave(reason Reason, next phase) error {
	s.Unscan()
	if err := s.openAnchor(Routine); err != nil {
		return err
	}
	s.state.enter(next)
	if !s.state.stays() {
		s.state.Reason = reason
	}
	s.state.Sums.Content = tree.Unknown
	if next == authoring {
		s.state.Version = s.state.Version.Live()
	}
	return nil
}

// settle saves the state. Only tainted folders keep their journal.
func (s *Store) settle() error {
	if s.state.Phase == tainted {
		return s.saveState()
	}
	return s.emptyJournal()
}

func (s *Store) disown(reason Reason, next phase) error {
	if err := s.leave(reason, next); err != nil {
		return err
	}
	return s.settle()
}

// verifyMarks notices other folders than those of the state. Only an author may add or drop one.
func (s *Store) verifyMarks(ctx context.Context) error {
	marks, err := s.marks()
	if err != nil {
		return err
	}
	author := s.state.Phase.author() && s.journal.committed == 0
	var intact, lost int
	for _, old := range s.state.Folders {
		i := slices.IndexFunc(marks, func(m folderMark) bool { return m.Path == old.Path })
		switch {
		case i < 0:
		case len(marks[i].Mount) < len(old.Mount):
			return fmt.Errorf("%s is not mounted; if it is gone for good, remove %s", old.Mount, s.path(stateName))
		case marks[i].Inode != old.Inode || (author && old.Filled && !marks[i].Filled):
			lost++
			if author && marks[i].Filled {
				s.state.Swap = Swap{Folder: old.Path, After: s.state.LastNumber}
			}
		default:
			intact++
		}
	}
	samePaths := slices.EqualFunc(marks, s.state.Folders, func(a, b folderMark) bool { return a.Path == b.Path })
	sameExclude := slices.EqualFunc(s.state.Exclude, s.Layout.Exclude, func(a, b string) bool { return asInJSON(a) == asInJSON(b) })
	if lost == 0 && samePaths && sameExclude {
		return nil
	}
	next := foreign
	if author && lost == 0 && intact > 0 {
		next = authoring
	}
	reason := s.state.Reason
	if lost > 0 {
		reason = Edited
	} else if s.state.gainsFiles(marks) || (!sameExclude && s.hasFormerlyExcluded(ctx)) {
		reason = OwnData // unless the program starts on them
	}
	if err := s.leave(reason, next); err != nil {
		return err
	}
	// A saved state names its folders by their places in the list, so only folders at the end may be new.
	if n := len(s.state.Folders); n > len(marks) || !slices.EqualFunc(marks[:n], s.state.Folders, sameBase) {
		if err := s.dropChain(); err != nil {
			return err
		}
		if err := s.forgetHashes(); err != nil {
			return err
		}
	}
	s.state.Folders = marks
	s.state.Exclude = s.Layout.Exclude
	s.state.Version = s.state.Version.Live()
	return s.settle()
}

// gainsFiles reports whether a folder that is added to a copy has files.
func (s *state) gainsFiles(marks []folderMark) bool {
	return len(s.Folders) > 0 && slices.ContainsFunc(marks, func(m folderMark) bool {
		return m.Filled && !slices.ContainsFunc(s.Folders, func(old folderMark) bool { return old.Path == m.Path })
	})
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

func sameBase(a, b folderMark) bool { return path.Base(a.Path) == path.Base(b.Path) }
