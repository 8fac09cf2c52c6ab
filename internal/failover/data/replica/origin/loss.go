package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// maxStarts is the number of takeovers after which a returning device can still tell what they have lost.
const maxStarts = 16

// Start is a takeover. All changes after its base are no part of the data any more.
type Start struct {
	ID    string           `json:"id"`
	Token uint64           `json:"token"`
	Base  takeover.Version `json:"base"`
	Time  time.Time        `json:"time"`            // of the base
	Sums  tree.Sums        `json:"sums"`            // of the base
	Names uint64           `json:"names,omitempty"` // sumOfNames of the base, or 0
}

// Loss has the changes of this device that a takeover on an older copy has left behind. Its times are only shown
// to people.
type Loss struct {
	Point uint64    `json:"point"` // the saved state that has them, or 0 until there is one
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	// Unsent is true if the program made them here, and no standby had confirmed them.
	Unsent bool      `json:"unsent,omitempty"`
	Found  time.Time `json:"found"`
}

// Unsaved reports whether the changes are only in the folders.
func (l Loss) Unsaved() bool { return l.Point == 0 && !l.Found.IsZero() }

// forgetUnsavedLoss is called when the folders get other content.
func (s *State) forgetUnsavedLoss() {
	if s.Loss.Unsaved() {
		s.Loss = Loss{}
	}
}

// Swap is a folder that somebody has put in the place of the program's own.
type Swap struct {
	Folder string `json:"folder"`
	// After is the highest number of a saved state at that time. The folder becomes a later one.
	After uint64 `json:"after"`
	// Vacant is when a folder was found without files, so that nothing is to be brought back. It is zero for any other.
	Vacant time.Time `json:"vacant,omitzero"`
}

// NoteRefill is called before the data of a holder arrives, which gives an emptied folder its files back.
func (s *State) NoteRefill(now time.Time) {
	// The warning about a replaced folder that is yet to be saved tells how to get its files, so it stays.
	unsaved := s.Swap.Folder != "" && s.Swap.After == s.LastNumber
	if stays := unsaved && s.Swap.Vacant.IsZero(); s.Edit.Emptied != "" && !stays {
		s.Swap = Swap{Folder: s.Edit.Emptied, After: s.LastNumber, Vacant: now}
	}
	s.Edit.Emptied = ""
}

// Copied is a version that a standby has confirmed, with the last instant at which the program had not changed it.
// After a takeover on that version, the loss begins no earlier, however old the version is.
type Copied struct {
	Version takeover.Version `json:"version"`
	Until   time.Time        `json:"until"`
}

func lastStarts(starts []Start) []Start { return starts[max(0, len(starts)-maxStarts):] }

// AddStart records a takeover by this device.
func (s *State) AddStart(start Start) {
	s.Starts = lastStarts(append(slices.Clone(s.Starts), start))
}

// LearnStarts takes the last takeovers from a holder.
func (s *State) LearnStarts(starts []Start) (changed bool) {
	starts = lastStarts(starts)
	same := func(a, b Start) bool { return a.ID == b.ID && a.Token == b.Token }
	if len(starts) == 0 || slices.EqualFunc(starts, s.Starts, same) {
		return false
	}
	s.Starts = starts
	return true
}

// NoteLoss follows the Diverge for changes that a takeover has left behind.
func (s *State) NoteLoss(loss Loss) {
	s.Loss = loss
}
