package origin

import (
	"cmp"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// MaxEdited limits the edited files that the state names. Beyond it, the state names their folders.
const MaxEdited = 100

// Edit describes what a person has changed in folders that were a version, so that the saved state of that content can
// name the change.
type Edit struct {
	// Folder is a folder that was replaced as a whole.
	Folder string `json:"folder,omitempty"`
	// Emptied is a folder that has lost all of its files. No saved state would show that, so NoteRefill turns it into a
	// Swap.
	Emptied string `json:"emptied,omitempty"`
	// Path is the first of Count entries that differ. It is not always UTF-8. A database counts as one entry. Count may
	// be too high, because each look may count the entries other than Path again.
	Path  []byte `json:"path,omitempty"`
	Count int    `json:"count,omitempty"`
	// Final means that the stored hashes are no longer those from just before the edit, so that a comparison with them
	// must not replace this description.
	Final bool `json:"closed,omitempty"`
}

// lastChange estimates when the folders got their present content. Files can have any date, so the newest date is kept
// between the last known change and now.
func (s *State) lastChange(newestFile, now time.Time) time.Time {
	switch {
	case newestFile.After(now):
		return now
	case s.ID != "" && newestFile.Before(s.Time):
		newestFile = s.Time
	}
	if s.Phase.Author() && newestFile.Before(s.Started) {
		return s.Started
	}
	return cmp.Or(newestFile, s.Time)
}

// WaitsForEdits reports whether the journal must not be replayed, because it would change files that a person has
// edited.
func (s State) WaitsForEdits() bool { return len(s.EditedInJournal) > 0 && s.Replaying == 0 }

// UndoEdit makes the folders a version again if their outline shows that a person has put the edited files back. The
// journal may then be replayed.
func (s *State) UndoEdit(outline uint64, hashes *tree.Index) (undone bool) {
	if s.Reason != packstore.Edited || outline != hashes.Sums().Outline {
		return false
	}
	s.Sums = hashes.Sums()
	s.Reason = packstore.Routine
	s.EditedInJournal = nil
	s.Edit = Edit{}
	s.enter(Following)
	return true
}

// NameEdit records which files a person has changed, and is called before TakeEdit. names has the sorted paths that
// differ from the stored hashes, and emptied is an emptied folder or "". hashesFit says that those hashes have
// described the folders until now.
func (s *State) NameEdit(names []string, emptied string, hashesFit bool) {
	edit := &s.Edit
	if s.Reason != packstore.Edited {
		*edit = Edit{}
	}
	edit.Emptied = cmp.Or(emptied, edit.Emptied)
	switch {
	case len(names) == 0 || (edit.Final && !hashesFit):
	// A scan has stored the earlier edit in the hashes, so names has only the files of a further edit.
	case edit.Count > 0 && hashesFit:
		edit.Count += len(slices.DeleteFunc(names, func(p string) bool { return p == string(edit.Path) }))
		edit.Final = true
	case hashesFit || s.Reason == packstore.Edited:
		edit.Path = []byte(names[0])
		edit.Count = len(names)
	}
}

// ForgetEdit is called in place of NameEdit if there are no stored hashes that could tell what has changed.
func (s *State) ForgetEdit() {
	s.Edit = Edit{}
}

// Change describes folders whose files differ from the state.
type Change struct {
	// Outline is the tree.Sums.Outline of the folders as they are now.
	Outline    uint64
	NewestFile time.Time
	// Behind means that the journal has a version that the folders lack.
	Behind bool
	// KeepsJournal means that this version was confirmed, and can be read.
	KeepsJournal bool
	// InJournal has the changed paths for which the journal has operations.
	InJournal [][]byte
}

// TakeEdit records that somebody has changed the files. The edit stays the service's data only on an author that is not
// behind.
func (s *State) TakeEdit(c Change, now time.Time) {
	next := Foreign
	switch {
	case c.KeepsJournal:
		next = Tainted
	case !c.Behind && s.Phase.Author():
		next = Authoring
	}
	reason := packstore.Edited
	// Only a change of a version counts as an edit that must be kept. In Authoring the program itself may have made the
	// change, and content that is not whole has its reason already.
	if s.Phase == Authoring || !s.Whole {
		reason = s.Reason
	}
	s.invalidate(reason, next)
	s.EditedInJournal = c.InJournal
	s.Sums = tree.Sums{Outline: c.Outline}
	s.Time = s.lastChange(c.NewestFile, now)
}

// AbortFilling records that somebody has changed the files of a first copy.
func (s *State) AbortFilling(changed time.Time) {
	s.Time = changed
	s.invalidate(packstore.Edited, Foreign)
}

// EditName describes for people what a person has changed, or returns "".
func (s State) EditName(abs func(p string) string) string {
	switch d := s.Edit; {
	case s.Reason != packstore.Edited:
		return ""
	case d.Folder != "":
		return d.Folder
	case d.Count == 1:
		return AsInJSON(abs(string(d.Path)))
	case d.Count > 1:
		return AsInJSON(abs(string(d.Path))) + " and other files"
	}
	return ""
}
