package origin

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

// Missed is a file that differs from what such a release has sent to its standbys.
type Missed struct {
	File string `json:"file"`
	// After is the highest number of a saved state at that time. The file is kept in a later one.
	After uint64 `json:"after"`
}

// ListsCorrupt reports whether a file is known to be damaged.
func (s *State) ListsCorrupt(p string) bool {
	return slices.ContainsFunc(s.Corrupt, func(listed []byte) bool { return string(listed) == p })
}

// ReasonForAll returns the reason of a saved state that may have any file of the folders.
func (s *State) ReasonForAll() history.Reason {
	if s.Reason == history.Edited && len(s.Corrupt) > 0 {
		return history.Damaged
	}
	return s.Reason
}
