package origin

import (
	"cmp"
	"time"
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

// LastChange estimates when the folders got their present content. The dates of files may be any.
func (s *State) LastChange(newestFile, now time.Time) time.Time {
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
