package origin

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

// Mark identifies a folder, so that another folder at the same path is noticed.
type Mark struct {
	Path string `json:"path"`
	// Mount is the mount point of the folder's file system.
	Mount string `json:"mount"`
	// Bind is the point of a bind mount below Mount, or "".
	Bind string `json:"bind,omitempty"`
	// Disk identifies the file system, as tree.DiskOf does. It is empty in the marks of releases up to 0.5.
	Disk  string `json:"disk,omitempty"`
	Inode uint64 `json:"inode"`
	// HasFiles means that the folder has files. It is kept up to date only on an author.
	HasFiles bool `json:"filled,omitempty"`
}

// folderFate is what has become of a folder since its mark was stored.
type folderFate int

const (
	folderIntact folderFate = iota
	// folderDropped means that the folder is no longer one of the service's.
	folderDropped
	// folderUnmounted means that the folder's disk is not mounted.
	folderUnmounted
	// folderEmptied means that the folder has lost its files, and is on the same disk and mount as before.
	folderEmptied
	// folderEmptyInDoubt means that the folder is empty, and may be what a failed mount has left.
	folderEmptyInDoubt
	// folderSwapped means that another folder with files has taken its place.
	folderSwapped
	// folderRevealed means that a bind mount has ended, so that the files which it covered show.
	folderRevealed
)

// fateOf finds a folder among the present marks, and returns what has become of it. knowsFiles says that old.HasFiles
// is up to date.
func (s *State) fateOf(old Mark, marks []Mark, knowsFiles bool) folderFate {
	i := slices.IndexFunc(marks, func(m Mark) bool { return m.Path == old.Path })
	if i < 0 {
		return folderDropped
	}
	now := marks[i]
	replaced := now.Inode != old.Inode
	empty := !now.HasFiles && (replaced || (knowsFiles && old.HasFiles))
	// A mount point is a prefix of the folder's path, so a shorter one means that a mount has ended. A missing bind
	// mount counts only with another inode, because a sandbox may show the same folder without it.
	unbound := (replaced || s.AwaitsMount) && len(cmp.Or(now.Bind, now.Mount)) < len(old.Bind)
	inPlace := !unbound && s.sameDisk(old, now)
	switch {
	case len(now.Mount) < len(old.Mount):
		return folderUnmounted
	case empty && inPlace:
		return folderEmptied
	case empty:
		return folderEmptyInDoubt
	case unbound:
		return folderRevealed
	case replaced:
		return folderSwapped
	}
	return folderIntact
}

// sameDisk reports whether two marks are on the same file system. For an old mark without a Disk it compares the
// inodes. That proves nothing while the folders await a mount, because the mark then has the inode of the wrong folder.
func (s *State) sameDisk(old, now Mark) bool {
	if old.Disk == "" {
		return old.Inode == now.Inode && !s.AwaitsMount
	}
	return old.Disk == now.Disk
}

// OnKnownDisk reports whether a folder is on the file system that the state has recorded for it.
func (s State) OnKnownDisk(now Mark) bool {
	return slices.ContainsFunc(s.Folders, func(old Mark) bool { return samePath(old, now) && s.sameDisk(old, now) })
}

// LostFolder returns a folder that was missing or empty when a program started, or "".
func (s State) LostFolder(marks []Mark) string {
	for _, old := range s.Folders {
		if fate := s.fateOf(old, marks, true); fate != folderIntact && fate != folderSwapped {
			return old.Path
		}
	}
	return ""
}

// AllWouldBeEmptied reports whether empty folders with these marks would all be on the disks and mounts that the state has
// recorded.
func (s State) AllWouldBeEmptied(places []Mark) bool {
	return !slices.ContainsFunc(s.Folders, func(old Mark) bool { return s.fateOf(old, places, true) != folderEmptied })
}

// SameExclude reports whether these are the patterns of --exclude that the state has recorded.
func (s State) SameExclude(patterns []string) bool {
	return slices.EqualFunc(s.Exclude, patterns, func(a, b string) bool { return AsInJSON(a) == AsInJSON(b) })
}

// Seen is the result of a look at the folders themselves, and not at their files.
type Seen struct {
	Marks   []Mark
	Exclude []string
	// NewlyIncluded means that there are files which the state's patterns exclude, and the present patterns do not.
	NewlyIncluded bool
	// Behind means that the journal has a version that the folders lack.
	Behind bool
	At     time.Time
}

// Verdict is what the store has to do about the folders.
type Verdict struct {
	// Unmounted is a mount point without which the copy must not be used, or "".
	Unmounted string
	// Changed means that AdoptFolders must be called.
	Changed bool
	// Reordered means that the stored hashes must be dropped, because they name the folders by their places in the
	// list.
	Reordered bool
}

// survey sums up the fates of all folders.
type survey struct {
	// stoppedCleanly means that the program has ended here in order, and that no newer version has arrived.
	stoppedCleanly bool
	// cutOff means that the program ran here until the device stopped, and that no newer version has arrived.
	cutOff bool
	// unmounted is the first mount point that is missing.
	unmounted string
	// swapped is the last folder that is swapped.
	swapped string
	// changed has the folders that are swapped, or empty in doubt.
	changed []string
	emptied bool
	// missing means that a folder is empty in doubt, or revealed.
	missing bool
	// usable means that a program could go on with at least one folder.
	usable bool
	// awaitsMount is the next value of State.AwaitsMount.
	awaitsMount bool
}

func (s *State) survey(seen Seen) survey {
	v := survey{stoppedCleanly: s.StoppedCleanly(seen.Behind), cutOff: s.CutOff() && !seen.Behind}
	for _, old := range s.Folders {
		fate := s.fateOf(old, seen.Marks, v.stoppedCleanly || v.cutOff)
		// After a power cut, the check of the file system may have emptied the folder, so that is no person's wish.
		if fate == folderEmptied && !v.stoppedCleanly {
			fate = folderEmptyInDoubt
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
		case folderEmptyInDoubt:
			v.missing = true
			v.changed = append(v.changed, old.Path)
		case folderRevealed:
			v.missing = true
		}
	}
	if v.stoppedCleanly && v.missing {
		v.awaitsMount = slices.EqualFunc(seen.Marks, s.Folders, samePath)
	}
	return v
}

// nextPhase returns the phase after the folders have changed. They stay the program's own if it was stopped in order,
// or if it was cut off and no folder was swapped. A missing folder always makes them foreign.
func (v survey) nextPhase() Phase {
	switch {
	case v.missing || !v.usable:
		return Foreign
	case v.stoppedCleanly, v.cutOff && v.swapped == "":
		return Authoring
	}
	return Foreign
}

// JudgeFolders reports how the folders that were seen differ from those of the state.
func (s State) JudgeFolders(seen Seen) Verdict {
	v := s.survey(seen)
	if v.unmounted != "" {
		return Verdict{Unmounted: v.unmounted}
	}
	same := slices.EqualFunc(seen.Marks, s.Folders, sameInode) && s.SameExclude(seen.Exclude)
	news := v.missing || v.emptied
	// Folders that await a mount are known to be missing, so only the end of that condition is news.
	if s.AwaitsMount {
		news = !v.awaitsMount
	}
	n := len(s.Folders)
	return Verdict{Changed: news || !same, Reordered: n > len(seen.Marks) || !slices.EqualFunc(seen.Marks[:n], s.Folders, sameBase)}
}

// AdoptFolders makes the folders that were seen those of the state, and sets the phase and the reason that follow.
func (s *State) AdoptFolders(seen Seen) {
	v := s.survey(seen)
	swap := Swap{Folder: strings.Join(v.changed, ", "), After: s.LastNumber}
	reason := packstore.Edited
	switch {
	case v.cutOff && v.swapped != "":
		s.Swap = swap
		// The Swap warns of this change, so the edit needs no name of its own.
		s.Edit = Edit{Final: true}
	case v.cutOff && len(v.changed) > 0:
		s.Swap = swap
		s.Swap.FoundEmptyAt = seen.At
		s.Edit = Edit{}
	case v.swapped != "", v.missing, v.emptied:
		s.Edit = Edit{Folder: v.swapped}
	case s.gainsFiles(seen.Marks) || seen.NewlyIncluded:
		// The added files were never replicated, so they are kept unless the program starts on them.
		reason = packstore.OwnData
	default:
		reason = s.Reason
	}
	s.invalidate(reason, v.nextPhase())
	marks := slices.Clone(seen.Marks)
	if v.awaitsMount {
		marks = keepMissing(s.Folders, marks)
	}
	s.AwaitsMount = v.awaitsMount
	s.Folders = marks
	s.Exclude = seen.Exclude
	s.Version = s.Version.Live()
}

// keepMissing returns the new marks, but with the disk, the bind mount and the files of the old ones. The folders thus
// count as missing at each further look, until what is missing is back.
func keepMissing(old, marks []Mark) []Mark {
	for i := range marks {
		marks[i].HasFiles = marks[i].HasFiles || old[i].HasFiles
		marks[i].Bind = old[i].Bind
		marks[i].Disk = old[i].Disk
	}
	return marks
}

// gainsFiles reports whether a folder that is added to an existing copy has files.
func (s *State) gainsFiles(marks []Mark) bool {
	return len(s.Folders) > 0 && slices.ContainsFunc(marks, func(m Mark) bool {
		return m.HasFiles && !slices.ContainsFunc(s.Folders, func(old Mark) bool { return old.Path == m.Path })
	})
}

func sameBase(a, b Mark) bool  { return path.Base(a.Path) == path.Base(b.Path) }
func samePath(a, b Mark) bool  { return a.Path == b.Path }
func sameInode(a, b Mark) bool { return a.Path == b.Path && a.Inode == b.Inode }
