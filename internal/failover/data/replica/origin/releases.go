package origin

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

// The transitions in this file happen only to copies that earlier releases have written.

// Missed is a file that differs from what release 0.4 or earlier has sent to its standbys.
type Missed struct {
	File string `json:"file"`
	// After is the highest number of a saved state at that time. The file is kept in a later state.
	After uint64 `json:"after"`
}

// Unseal records that the folders may be ahead of their last version, so that they go first at a takeover.
func (s *State) Unseal() {
	s.Ended = !s.CutOff()
	s.invalidate(s.Reason, Authoring)
}

// KeepMissed marks content with a write that no standby has got, so that it is kept until a person drops it.
func (s *State) KeepMissed(file string) {
	s.Missed = Missed{File: file, After: s.LastNumber}
	s.setReason(packstore.OwnData)
}

// ShieldMissed is KeepMissed for folders that are behind. It keeps the replay of the journal from overwriting these
// paths.
func (s *State) ShieldMissed(file string, paths []string) {
	s.KeepMissed(file)
	for _, p := range paths {
		s.EditedInJournal = append(s.EditedInJournal, []byte(p))
	}
	s.invalidate(s.Reason, Tainted)
}

// NextGeneration numbers the result of a replay that format 2 has begun.
func (s *State) NextGeneration() {
	s.Generation = s.NextNumber()
}

// AnchorChain ties the restore points of formats 1 and 2 to the stored hashes, from which they lead backwards.
func (s *State) AnchorChain(hashesID string, hashesEnd int64, owesPoint bool, now time.Time) {
	// Those formats list a point before they make it, so a point that is still owed counts as saved.
	s.Saved = s.Whole && owesPoint
	s.Anchor = &undochain.Anchor{
		Header: undochain.Header{Commit: s.Commit, Reason: s.Reason, Made: now},
		Number: s.Generation, HashesID: hashesID, HashesEnd: hashesEnd, Hidden: !s.Saved,
	}
}

// CloseChain records that no further point of those formats follows.
func (s *State) CloseChain(hasPoint func(number uint64) bool) {
	if a := s.Anchor; a != nil {
		a.Folders = s.Dirs()
	}
	if s.Loss.Point == s.Generation && !hasPoint(s.Generation) {
		s.Loss.Point = 0
	}
	s.Generation = 0
}
