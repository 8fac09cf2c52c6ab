package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// maxTakeovers is the number of takeovers after which a returning device can still tell which of its changes they have
// lost.
const maxTakeovers = 16

// Takeover records a takeover. Changes that the previous holder made after the version Base are no longer part of the
// data.
type Takeover struct {
	ID    string           `json:"id"`
	Token uint64           `json:"token"`
	Base  takeover.Version `json:"base"`
	// Time and Sums are those of the version Base.
	Time time.Time `json:"time"`
	Sums tree.Sums `json:"sums"`
	// Names is the store's sum of the names in that version, or 0.
	Names uint64 `json:"names,omitempty"`
}

// Loss describes the changes of this device that a takeover on an older copy has left behind. Its times are only shown
// to people.
type Loss struct {
	// Point is the saved state that has the changes, or 0 until there is one.
	Point uint64    `json:"point"`
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	// Unsent means that the program made the changes here, and that no standby had confirmed them.
	Unsent bool      `json:"unsent,omitempty"`
	Found  time.Time `json:"found"`
}

// Unsaved reports whether there are lost changes that are only in the folders so far.
func (l Loss) Unsaved() bool { return l.Point == 0 && !l.Found.IsZero() }

// forgetUnsavedLoss drops the record of a loss that no saved state has. It is called when the folders get other
// content.
func (s *State) forgetUnsavedLoss() {
	if s.Loss.Unsaved() {
		s.Loss = Loss{}
	}
}

// Swap records that a folder of the program was replaced, or was found empty.
type Swap struct {
	Folder string `json:"folder"`
	// After is the highest number of a saved state at that time. The files of the new folder go into a later state.
	After uint64 `json:"after"`
	// FoundEmptyAt is when the folder was found without files, so that there is nothing to bring back. It is zero if the
	// folder had files.
	FoundEmptyAt time.Time `json:"vacant,omitzero"`
}

// NoteRefill is called before the data of a holder arrives, which gives an emptied folder its files back. It records
// the emptied folder, so that a person still learns of it.
func (s *State) NoteRefill(now time.Time) {
	// An existing warning about a replaced folder that has yet to be saved stays, because it tells how to get those
	// files.
	unsaved := s.Swap.Folder != "" && s.Swap.After == s.LastNumber
	if stays := unsaved && s.Swap.FoundEmptyAt.IsZero(); s.Edit.Emptied != "" && !stays {
		s.Swap = Swap{Folder: s.Edit.Emptied, After: s.LastNumber, FoundEmptyAt: now}
	}
	s.Edit.Emptied = ""
}

// Copied is a version that a standby has confirmed, with the last instant at which the folders still equalled it. After
// a takeover on that version, the loss begins no earlier than that instant, however old the version is.
type Copied struct {
	Version takeover.Version `json:"version"`
	Until   time.Time        `json:"until"`
}

func lastTakeovers(takeovers []Takeover) []Takeover {
	return takeovers[max(0, len(takeovers)-maxTakeovers):]
}

// AddTakeover records a takeover by this device.
func (s *State) AddTakeover(next Takeover) {
	s.Takeovers = lastTakeovers(append(slices.Clone(s.Takeovers), next))
}

// LearnTakeovers takes the list of the last takeovers from a holder.
func (s *State) LearnTakeovers(takeovers []Takeover) (changed bool) {
	takeovers = lastTakeovers(takeovers)
	same := func(a, b Takeover) bool { return a.ID == b.ID && a.Token == b.Token }
	if len(takeovers) == 0 || slices.EqualFunc(takeovers, s.Takeovers, same) {
		return false
	}
	s.Takeovers = takeovers
	return true
}

// NoteLoss records the changes that a takeover has left behind. It is called after Diverge.
func (s *State) NoteLoss(loss Loss) {
	s.Loss = loss
}
