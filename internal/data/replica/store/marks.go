package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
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
	seen.Uncovered = !s.state.SameExclude(seen.Exclude) && s.hasFormerlyExcluded(ctx)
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
			marks[i].Filled = true
		} else if marks[i].Filled, err = present.FilledBefore(ctx, root, start.At); err != nil {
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
