package origin

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
)

// Mark tells a folder from one that has taken its place.
type Mark struct {
	Path   string `json:"path"`
	Mount  string `json:"mount"`
	Bind   string `json:"bind,omitempty"` // a mount point below Mount
	Disk   string `json:"disk,omitempty"` // as tree.DiskOf; releases up to 0.5 have stored none
	Inode  uint64 `json:"inode"`
	Filled bool   `json:"filled,omitempty"` // only up to date for an author
}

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
func (s *State) fateOf(old Mark, marks []Mark, knowsFilled bool) folderFate {
	i := slices.IndexFunc(marks, func(m Mark) bool { return m.Path == old.Path })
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
func (s *State) sameDisk(old, now Mark) bool {
	if old.Disk == "" {
		return old.Inode == now.Inode && !s.Vacated
	}
	return old.Disk == now.Disk
}

// OnKnownDisk reports whether a folder is on the file system on which the state has it.
func (s State) OnKnownDisk(now Mark) bool {
	return slices.ContainsFunc(s.Folders, func(old Mark) bool { return samePath(old, now) && s.sameDisk(old, now) })
}

// LostFolder returns a folder without which a program has started, or "".
func (s State) LostFolder(marks []Mark) string {
	for _, old := range s.Folders {
		if fate := s.fateOf(old, marks, true); fate != folderIntact && fate != folderSwapped {
			return old.Path
		}
	}
	return ""
}

// AllInPlace reports whether empty folders with these marks would all be on the disks and mounts of the state.
func (s State) AllInPlace(places []Mark) bool {
	return !slices.ContainsFunc(s.Folders, func(old Mark) bool { return s.fateOf(old, places, true) != folderEmptied })
}

// SameExclude reports whether these are the patterns of the state.
func (s State) SameExclude(patterns []string) bool {
	return slices.EqualFunc(s.Exclude, patterns, func(a, b string) bool { return AsInJSON(a) == AsInJSON(b) })
}

// Seen is the result of a look at the folders themselves.
type Seen struct {
	Marks     []Mark
	Exclude   []string
	Uncovered bool // there are files that only the patterns of the state exclude
	Behind    bool // the journal has a version that the folders lack
	At        time.Time
}

// Verdict is what the store has to do about the folders.
type Verdict struct {
	Unmounted string // a mount point without which the copy must not be used, or ""
	Changed   bool   // AdoptFolders must follow
	// Reordered is true if the stored hashes must go. They name the folders by their places in the list.
	Reordered bool
}

// survey sums up the fates of all folders.
type survey struct {
	rests     bool // the program has ended here in order
	cutOff    bool // it ran here until the device stopped
	unmounted string
	swapped   string   // the last such folder
	changed   []string // those that are swapped or vacant
	emptied   bool
	missing   bool // one is vacant or revealed
	usable    bool // a program could go on with at least one
	vacated   bool // the next value of State.Vacated
}

func (s *State) survey(seen Seen) survey {
	v := survey{rests: s.StoppedCleanly(seen.Behind), cutOff: s.CutOff() && !seen.Behind}
	for _, old := range s.Folders {
		fate := s.fateOf(old, seen.Marks, v.rests || v.cutOff)
		if fate == folderEmptied && !v.rests { // the check of a file system after a power cut may do that
			fate = folderVacant
		}
		switch fate {
		case folderUnmounted:
			v.unmounted = cmp.Or(v.unmounted, old.Mount)
		case folderIntact:
			v.usable = true
		case folderEmptied:
			v.usable = true
			v.emptied = true
		case folderSwapped:
			v.usable = true
			v.swapped = old.Path
			v.changed = append(v.changed, old.Path)
		case folderVacant:
			v.missing = true
			v.changed = append(v.changed, old.Path)
		case folderRevealed:
			v.missing = true
		}
	}
	if v.rests && v.missing {
		v.vacated = slices.EqualFunc(seen.Marks, s.Folders, samePath)
	}
	return v
}

// next lets only an author add or drop a folder, and only one that rests empty or replace one.
func (v survey) next() Phase {
	switch {
	case v.missing || !v.usable:
		return Foreign
	case v.rests, v.cutOff && v.swapped == "":
		return Authoring
	}
	return Foreign
}

// JudgeFolders notices other folders than those of the state.
func (s State) JudgeFolders(seen Seen) Verdict {
	v := s.survey(seen)
	if v.unmounted != "" {
		return Verdict{Unmounted: v.unmounted}
	}
	same := slices.EqualFunc(seen.Marks, s.Folders, sameInode) && s.SameExclude(seen.Exclude)
	news := v.missing || v.emptied
	if s.Vacated {
		news = !v.vacated
	}
	n := len(s.Folders)
	return Verdict{Changed: news || !same, Reordered: n > len(seen.Marks) || !slices.EqualFunc(seen.Marks[:n], s.Folders, sameBase)}
}

// AdoptFolders makes the folders that were seen those of the state.
func (s *State) AdoptFolders(seen Seen) {
	v := s.survey(seen)
	swap := Swap{Folder: strings.Join(v.changed, ", "), After: s.LastNumber}
	reason := history.Edited
	switch {
	case v.cutOff && v.swapped != "":
		s.Swap = swap
		s.Edit = Edit{Closed: true} // it has a warning of its own
	case v.cutOff && len(v.changed) > 0:
		s.Swap = swap
		s.Swap.Vacant = seen.At
		s.Edit = Edit{}
	case v.swapped != "", v.missing, v.emptied:
		s.Edit = Edit{Folder: v.swapped}
	case s.gainsFiles(seen.Marks) || seen.Uncovered:
		reason = history.OwnData // unless the program starts on them
	default:
		reason = s.Reason
	}
	s.leave(reason, v.next())
	marks := slices.Clone(seen.Marks)
	if v.vacated {
		marks = awaited(s.Folders, marks)
	}
	s.Vacated = v.vacated
	s.Folders = marks
	s.Exclude = seen.Exclude
	s.Version = s.Version.Live()
}

// awaited returns the marks with which the same folders remain vacant or revealed.
func awaited(old, marks []Mark) []Mark {
	for i := range marks {
		marks[i].Filled = marks[i].Filled || old[i].Filled
		marks[i].Bind = old[i].Bind
		marks[i].Disk = old[i].Disk
	}
	return marks
}

// gainsFiles reports whether a folder that is added to a copy has files.
func (s *State) gainsFiles(marks []Mark) bool {
	return len(s.Folders) > 0 && slices.ContainsFunc(marks, func(m Mark) bool {
		return m.Filled && !slices.ContainsFunc(s.Folders, func(old Mark) bool { return old.Path == m.Path })
	})
}

func sameBase(a, b Mark) bool  { return path.Base(a.Path) == path.Base(b.Path) }
func samePath(a, b Mark) bool  { return a.Path == b.Path }
func sameInode(a, b Mark) bool { return a.Path == b.Path && a.Inode == b.Inode }
