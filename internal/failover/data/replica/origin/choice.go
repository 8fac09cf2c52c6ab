package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

// A person's choice of data takes effect when the cluster commits its new ID. The device stores an Intent first, and
// leaves its folders as they are until that commit. So after any interruption the device either still has the old data,
// or knows how to make the new data.

// maxIntents limits the choices whose commit may still arrive. Beyond it the oldest choice is forgotten.
const maxIntents = 8

// Intent records that a person has chosen the data of this device, or one of its saved states, for the service.
type Intent struct {
	// ID is the new ID of the data, and OldID is the ID that it replaces in the cluster.
	ID    string `json:"id"`
	OldID string `json:"old_id,omitempty"`
	// Point is the number of the saved state to go back to, or 0 for the present files.
	Point uint64 `json:"point,omitempty"`
	// Force means that the files need not be a whole copy.
	Force bool `json:"force,omitempty"`
	// At is only shown to people.
	At time.Time `json:"at"`
	// Former has the devices with the old data, the best one first.
	Former []string `json:"former,omitempty"`
}

// Intend adds a choice, and forgets the choices that can no longer matter.
func (s *State) Intend(next Intent) {
	// The cluster has the ID next.OldID. An earlier choice may still commit if it replaces that same ID, and has
	// committed if it has that ID.
	open := slices.DeleteFunc(slices.Clone(s.Intents), func(i Intent) bool {
		return i.ID == next.ID || (i.OldID != next.OldID && i.ID != next.OldID)
	})
	s.Intents = append(open[max(0, len(open)-maxIntents+1):], next)
}

// NoteRestored notes that a person restores a saved state, which ends the warning about the edit in that state. It also
// forgets the recalled states that no longer exist.
func (s *State) NoteRestored(number uint64, points []saved.Info) {
	gone := func(n uint64) bool {
		return !slices.ContainsFunc(points, func(p saved.Info) bool { return p.Number == n && p.Edit != "" })
	}
	s.Restored = slices.DeleteFunc(append(slices.Clone(s.Restored), number), gone)
}

// BeginRestore marks the content to be saved before a saved state replaces it. skipsJournal says that the versions in
// the journal are dropped without a replay.
func (s *State) BeginRestore(skipsJournal bool) {
	s.setReason(packstore.Replaced)
	if skipsJournal {
		// The device gives up versions that it has confirmed, so it must not count as current.
		s.enter(Foreign)
	} else if s.Phase == Following {
		s.enter(Diverged)
	}
}

// Contest records that the folders have more data than the service has under this ID. They are then not replaced until
// a person decides.
func (s *State) Contest(id string) {
	s.Contests = id
}

// Yield records that a person lets the data with this ID replace the content.
func (s *State) Yield(id string) {
	s.YieldsTo = id
}

// IsStaged reports whether a journal that ends with this ID holds a restore whose replay has not begun. Such a journal
// must not simply be replayed, because the cluster may never have committed that ID.
func (s State) IsStaged(id string) bool {
	if s.Replaying > 0 || id == s.ID {
		return false
	}
	return slices.ContainsFunc(s.Intents, func(i Intent) bool { return i.ID == id })
}
