package origin

import (
	"slices"
	"time"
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
