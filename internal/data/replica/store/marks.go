package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

// folderFate is what has become of a folder since its mark was stored.
type folderFate int

const (
	folderIntact folderFate = iota
	folderDropped
	folderUnmounted
	folderEmptied  // it has lost its files, and is on the same disk and mount
	folderVacant   // it is empty, and may be what a failed mount has left
	folderSwapped  // another folder with files has taken its place
	folderRevealed // the end of a bind mount shows the files that it has covered
)

// fateOf looks for a folder among the present marks. knowsFilled says that old.Filled is up to date.
func (s *state) fateOf(old folderMark, marks []folderMark, knowsFilled bool) folderFate {
	i := slices.IndexFunc(marks, func(m folderMark) bool { return m.Path == old.Path })
	if i < 0 {
		return folderDropped
	}
	now := marks[i]
	replaced := now.Inode != old.Inode
	empty := !now.Filled && (replaced || (knowsFilled && old.Filled))
	unbound := (replaced || s.Vacated) && len(cmp.Or(now.Bind, now.Mount)) < len(old.Bind)
	inPlace := !unbound && s.sameDisk(old, now)
	switch {
	case len(now.Mount) < len(old.Mount):
		return folderUnmounted
	case empty && inPlace:
		return folderEmptied
	case empty:
		return folderVacant
	case unbound:
		return folderRevealed
	case replaced:
		return folderSwapped
	}
	return folderIntact
}

// sameDisk goes by the inode for a mark without a Disk. That of a vacated folder is no longer the program's.
func (s *state) sameDisk(old, now folderMark) bool {
	if old.Disk == "" {
		return old.Inode == now.Inode && !s.Vacated
	}
	return old.Disk == now.Disk
}

// stoppedCleanly reports whether the program has ended here in order, and no other data has arrived since. What a person
// then does to the folders is meant.
func (s *Store) stoppedCleanly() bool {
	return !s.Behind() && (s.state.Vacated || (s.state.Phase.author() && !s.state.cutOff()))
}

// Sealed reports whether the folders are the last version of a program that ran here, or wait to be filled again.
// A person may have made them the newest data since the last look.
func (s *Store) Sealed() bool {
	return s.stoppedCleanly() && s.state.Phase != authoring
}

// verifyMarks notices other folders than those of the state. Only an author may add or drop one, and only one
// that rests may empty or replace one.
func (s *Store) verifyMarks(ctx context.Context) error {
	marks, err := s.marks()
	if err != nil {
		return err
	}
	rests := s.stoppedCleanly()
	author := rests || (s.state.Phase.author() && !s.Behind())
	fates := map[folderFate]int{}
	var swapped string
	var changed []string
	for _, old := range s.state.Folders {
		fate := s.state.fateOf(old, marks, author)
		if fate == folderEmptied && !rests { // the check of a file system after a power cut may do that
			fate = folderVacant
		}
		fates[fate]++
		switch fate {
		case folderUnmounted:
			return fmt.Errorf("%s is not mounted; if it is gone for good, remove %s", old.Mount, s.shown(stateName))
		case folderSwapped:
			swapped = old.Path
		}
		if fate == folderSwapped || fate == folderVacant {
			changed = append(changed, old.Path)
		}
	}
	missing := fates[folderVacant] + fates[folderRevealed]
	samePaths := slices.EqualFunc(marks, s.state.Folders, func(a, b folderMark) bool { return a.Path == b.Path })
	sameExclude := slices.EqualFunc(s.state.Exclude, s.Layout.Exclude, func(a, b string) bool { return asInJSON(a) == asInJSON(b) })
	vacated := rests && missing > 0 && samePaths
	sameFolders := slices.EqualFunc(marks, s.state.Folders, func(a, b folderMark) bool { return a.Path == b.Path && a.Inode == b.Inode })
	sameVacancy := vacated == s.state.Vacated && (missing == 0 || vacated)
	emptied := fates[folderEmptied] > 0
	if sameFolders && sameExclude && sameVacancy && (!emptied || vacated) {
		return nil
	}
	next := foreign
	hasData := missing == 0 && fates[folderIntact]+fates[folderSwapped]+fates[folderEmptied] > 0
	if author && hasData && (rests || swapped == "") {
		next = authoring
	}
	reason := s.state.Reason
	if missing > 0 || swapped != "" || emptied {
		reason = history.Edited
	} else if s.state.gainsFiles(marks) || (!sameExclude && s.hasFormerlyExcluded(ctx)) {
		reason = history.OwnData // unless the program starts on them
	}
	switch {
	case swapped != "" && author && !rests:
		s.state.Swap = Swap{Folder: strings.Join(changed, ", "), After: s.state.LastNumber}
		s.state.Edit = edit{Closed: true} // it has a warning of its own
	case len(changed) > 0 && author && !rests:
		s.state.Swap = Swap{Folder: strings.Join(changed, ", "), After: s.state.LastNumber, Vacant: time.Now()}
		s.state.Edit = edit{}
	case swapped != "":
		s.state.Edit = edit{Folder: swapped}
	case missing > 0 || emptied:
		s.state.Edit = edit{}
	}
	s.leave(reason, next)
	// The hashes name the folders by their places in the list, so only folders at the end may be new.
	if n := len(s.state.Folders); n > len(marks) || !slices.EqualFunc(marks[:n], s.state.Folders, sameBase) {
		if err := s.forgetHashes(); err != nil {
			return err
		}
	}
	s.state.Vacated = vacated
	if vacated {
		marks = awaited(s.state.Folders, marks)
	}
	s.state.Folders = marks
	s.state.Exclude = s.Layout.Exclude
	s.state.Version = s.state.Version.Live()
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
		sameDisk := slices.ContainsFunc(s.state.Folders, func(old folderMark) bool { return old.Path == marks[i].Path && s.state.sameDisk(old, marks[i]) })
		if start.MayBeEmpty || sameDisk {
			marks[i].Filled = true
		} else if marks[i].Filled, err = present.FilledBefore(ctx, root, start.At); err != nil {
			return err
		}
	}
	for _, old := range s.state.Folders {
		if fate := s.state.fateOf(old, marks, true); fate != folderIntact && fate != folderSwapped {
			return &fs.PathError{Op: "use", Path: old.Path, Err: ErrVacant}
		}
	}
	if err := s.folders.Reopen(); err != nil {
		return err
	}
	return s.NoteFilled()
}

// MarkStartedEmpty records that the program has started without one of its folders. cause is the error of Rebind.
func (s *Store) MarkStartedEmpty(cause error) error {
	s.state.Swap = Swap{Folder: asInJSON(strings.Join(s.Layout.Dirs, " or ")), After: s.state.LastNumber}
	if named, ok := errors.AsType[*fs.PathError](cause); ok {
		s.state.Swap.Folder = asInJSON(named.Path)
	}
	marks, _ := s.marks() // without them, a saved state may have anything
	if slices.ContainsFunc(marks, func(m folderMark) bool { return m.Path == s.state.Swap.Folder && !m.Filled }) {
		s.state.Swap.Vacant = time.Now()
	}
	s.state.Edit = edit{Closed: true}
	s.state.Vacated = false // the files of that program are no restore
	return s.invalidate(history.Edited, foreign)
}

// awaited returns the marks with which the same folders remain vacant or revealed.
func awaited(old, marks []folderMark) []folderMark {
	for i := range marks {
		marks[i].Filled = marks[i].Filled || old[i].Filled
		marks[i].Bind = old[i].Bind
		marks[i].Disk = old[i].Disk
	}
	return marks
}
