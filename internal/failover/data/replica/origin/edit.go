package origin

import (
	"cmp"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// MaxEdited limits the edited files that the state names. Beyond it, it names their folders.
const MaxEdited = 100

// Edit is what a person has changed in folders that were a version. The saved state that gets it names it.
type Edit struct {
	Folder string `json:"folder,omitempty"` // was replaced as a whole
	// Emptied is a folder that has lost all of its files. No saved state tells of that, so it becomes a Swap.
	Emptied string `json:"emptied,omitempty"`
	// Path is the first of Count entries that differ. A database counts as one, and any entry but Path may count
	// with each look. Paths are not always UTF-8.
	Path  []byte `json:"path,omitempty"`
	Count int    `json:"count,omitempty"`
	// Closed is true once the stored hashes are no longer those from just before the edit.
	Closed bool `json:"closed,omitempty"`
}

// lastChange estimates when the folders got their present content. The dates of files may be any.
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

// WaitsForEdits reports whether the journal must stay as it is.
func (s State) WaitsForEdits() bool { return len(s.Edited) > 0 && s.Replaying == 0 }

// UndoEdit ends the wait of the journal if folders with this outline are again those of the stored hashes.
func (s *State) UndoEdit(outline uint64, hashes *tree.Index) (undone bool) {
	if s.Reason != history.Edited || outline != hashes.Sums().Outline {
		return false
	}
	s.Sums = hashes.Sums()
	s.Reason = history.Routine
	s.Edited = nil
	s.Edit = Edit{}
	s.enter(Following)
	return true
}

// NameEdit precedes TakeEdit. It takes the sorted names that differ from the stored hashes, and an emptied folder or "".
// fit says that those hashes have described the folders until now.
func (s *State) NameEdit(names []string, emptied string, fit bool) {
	d := &s.Edit
	if s.Reason != history.Edited {
		*d = Edit{}
	}
	d.Emptied = cmp.Or(emptied, d.Emptied)
	switch {
	case len(names) == 0 || (d.Closed && !fit):
	case d.Count > 0 && fit: // a Scan has stored the earlier edit
		d.Count += len(slices.DeleteFunc(names, func(p string) bool { return p == string(d.Path) }))
		d.Closed = true
	case fit || s.Reason == history.Edited:
		d.Path = []byte(names[0])
		d.Count = len(names)
	}
}

// ForgetEdit takes the place of NameEdit where no stored hashes tell what has changed.
func (s *State) ForgetEdit() {
	s.Edit = Edit{}
}

// Change is what a look has found in folders that differ from the state.
type Change struct {
	Outline      uint64
	NewestFile   time.Time
	Behind       bool     // the journal has a version that the folders lack
	KeepsJournal bool     // that version was confirmed, and can be read
	InJournal    [][]byte // the changed paths for which it has operations
}

// TakeEdit records that somebody has changed the files.
func (s *State) TakeEdit(c Change, now time.Time) {
	next := Foreign
	switch {
	case c.KeepsJournal:
		next = Tainted
	case !c.Behind && s.Phase.Author():
		next = Authoring
	}
	reason := history.Edited
	if s.Phase == Authoring || !s.Whole {
		reason = s.Reason
	}
	s.leave(reason, next)
	s.Edited = c.InJournal
	s.Sums = tree.Sums{Outline: c.Outline}
	s.Time = s.lastChange(c.NewestFile, now)
}

// AbortFilling records that somebody has changed the files of a first copy.
func (s *State) AbortFilling(changed time.Time) {
	s.Time = changed
	s.leave(history.Edited, Foreign)
}

// EditName names for people what a person has changed, or returns "".
func (s State) EditName(abs func(p string) string) string {
	switch d := s.Edit; {
	case s.Reason != history.Edited:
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
