package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Sealed reports whether the folders are the last version of a program that ran here, or wait to be filled again.
// A person may have made them the newest data since the last look.
func (s *Store) Sealed() bool {
	return s.state.StoppedCleanly(s.Behind()) && s.state.Phase != origin.Authoring
}

// verifyMarks notices other folders than those of the state.
func (s *Store) verifyMarks(ctx context.Context) error {
	marks, err := marksOf(s.folders)
	if err != nil {
		return err
	}
	seen := origin.Seen{Marks: marks, Exclude: s.Layout.Exclude, Behind: s.Behind(), At: time.Now()}
	verdict := s.state.JudgeFolders(seen)
	if verdict.Unmounted != "" {
		return fmt.Errorf("%s is not mounted; if it is gone for good, remove %s", verdict.Unmounted, s.shown(stateName))
	}
	if !verdict.Changed {
		return nil
	}
	seen.NewlyIncluded = !s.state.SameExclude(seen.Exclude) && s.hasFormerlyExcluded(ctx)
	s.letGo()
	s.state.AdoptFolders(seen)
	if verdict.Reordered {
		if err := s.forgetHashes(); err != nil {
			return err
		}
	}
	return s.settle()
}

// ErrVacant means that a folder was missing, not mounted, or empty on another disk when the program started.
var ErrVacant = errors.New("a folder of the data was empty or not mounted when the program started")

// ErrRemoved accompanies ErrVacant if a folder is missing although no disk or mount is. The program may yet make it.
var ErrRemoved = errors.New("its disk is still there")

// Restart is a start of the program after a stop by a person.
type Restart struct {
	At time.Time
	// MayBeEmpty accepts an empty folder on another disk, but none that is missing or not mounted.
	MayBeEmpty bool
}

// Rebind continues the run of the program on the folders that a person has put in place while it was stopped.
// It may be called while the program runs.
func (s *Store) Rebind(ctx context.Context, start Restart) error {
	if !s.folders.LeftBefore(start.At) {
		return s.folders.InPlace() // the program may have the earlier folder open
	}
	present, err := tree.Open(s.Layout)
	if errors.Is(err, fs.ErrNotExist) && s.state.AllWouldBeEmptied(placesOf(s.Layout.Dirs)) {
		err = fmt.Errorf("%w; %w", err, ErrRemoved)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrVacant, err)
	}
	defer present.Close()
	marks, err := marksOf(present)
	if err != nil {
		return err
	}
	for i, root := range present.Roots() {
		if start.MayBeEmpty || s.state.OnKnownDisk(marks[i]) {
			marks[i].HasFiles = true
		} else if marks[i].HasFiles, err = present.FilledBefore(ctx, root, start.At); err != nil {
			return err
		}
	}
	if lost := s.state.LostFolder(marks); lost != "" {
		return &fs.PathError{Op: "use", Path: lost, Err: ErrVacant}
	}
	if err := s.folders.Reopen(); err != nil {
		return err
	}
	return s.NoteFilled()
}

// MarkStartedEmpty records that the program has started without one of its folders. cause is the error of Rebind.
func (s *Store) MarkStartedEmpty(cause error) error {
	folder := strings.Join(s.Layout.Dirs, " or ")
	if named, ok := errors.AsType[*fs.PathError](cause); ok {
		folder = named.Path
	}
	marks, _ := marksOf(s.folders) // without them, a saved state may have anything
	s.letGo()
	s.state.RejectRun(folder, marks, time.Now())
	return s.settle()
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
		mark := placeOf(dir)
		mark.Inode = e.Stamp.Inode
		mark.HasFiles = filled || err != nil
		marks = append(marks, mark)
	}
	return marks, nil
}

// placeOf returns the mark of an empty new folder at a path. A missing folder would be made on the disk of its parent.
func placeOf(dir string) origin.Mark {
	at := dir
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		at = filepath.Dir(dir)
	}
	return origin.Mark{Path: origin.AsInJSON(dir), Mount: origin.AsInJSON(tree.MountOf(at)), Bind: origin.AsInJSON(tree.BindOf(at)), Disk: tree.DiskOf(at)}
}

func placesOf(dirs []string) (places []origin.Mark) {
	for _, dir := range dirs {
		places = append(places, placeOf(dir))
	}
	return places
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
	return err != nil || slices.ContainsFunc(marks, func(m origin.Mark) bool { return m.HasFiles })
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
		marks[i].HasFiles = filled[root]
	}
	return s.noteMarks(marks)
}

func (s *Store) noteMarks(marks []origin.Mark) error {
	if !s.state.FollowProgram(marks) {
		return nil
	}
	return s.saveState()
}
