package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
)

// A person's choice of data takes effect when the cluster commits its new ID. The device stores an Intent first,
// and leaves its folders as they are until then. So after any interruption it either still has the old data, or
// knows how to make the new.

// maxIntents limits the choices whose commit may still arrive. Beyond it the oldest one is forgotten.
const maxIntents = 8

// Intent is a choice of the data of this device.
type Intent struct {
	ID    string    `json:"id"`
	OldID string    `json:"old_id,omitempty"`
	Point uint64    `json:"point,omitempty"` // the saved state to go back to, or 0
	Force bool      `json:"force,omitempty"` // the files need not be a whole copy
	At    time.Time `json:"at"`              // only shown to people
	// Former has the devices with the old data, the best one first.
	Former []string `json:"former,omitempty"`
}

// Intend adds a choice, and forgets those that can no longer commit.
func (s *State) Intend(next Intent) {
	open := slices.DeleteFunc(slices.Clone(s.Intents), func(i Intent) bool {
		return i.ID == next.ID || (i.OldID != next.OldID && i.ID != next.OldID)
	})
	s.Intents = append(open[max(0, len(open)-maxIntents+1):], next)
}

// Recall ends the warning about the edit in a saved state, which is being restored.
func (s *State) Recall(number uint64, points []saved.Point) {
	gone := func(n uint64) bool {
		return !slices.ContainsFunc(points, func(p saved.Point) bool { return p.Number == n && p.Edit != "" })
	}
	s.Recalled = slices.DeleteFunc(append(slices.Clone(s.Recalled), number), gone)
}

// BeginRestore has the content saved before a saved state replaces it.
func (s *State) BeginRestore(skipsJournal bool) {
	s.saveAs(history.Replaced)
	if skipsJournal {
		s.enter(Foreign) // it gives up versions that it has confirmed
	} else if s.Phase == Following {
		s.enter(Diverged)
	}
}

// Contest records that the folders have more than the data with this ID.
func (s *State) Contest(id string) {
	s.Contests = id
}

// Yield lets the data with this ID replace the content.
func (s *State) Yield(id string) {
	s.YieldsTo = id
}

// IsStaged reports whether a journal that ends with this ID is a restore whose replay has not begun. That ID may never
// have committed.
func (s State) IsStaged(id string) bool {
	if s.Replaying > 0 || id == s.ID {
		return false
	}
	return slices.ContainsFunc(s.Intents, func(i Intent) bool { return i.ID == id })
}
