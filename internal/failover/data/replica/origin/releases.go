package origin

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
)

// These transitions only happen to the copies of earlier releases.

// Missed is a file that differs from what release 0.4 or earlier has sent to its standbys.
type Missed struct {
	File string `json:"file"`
	// After is the highest number of a saved state at that time. The file is kept in a later one.
	After uint64 `json:"after"`
}

// Unseal records that the folders may be ahead of their last version, so that they go first at a takeover.
func (s *State) Unseal() {
	s.Ended = !s.CutOff()
	s.leave(s.Reason, Authoring)
}

// KeepMissed keeps content with a write that no standby has got, until a person drops it.
func (s *State) KeepMissed(file string) {
	s.Missed = Missed{File: file, After: s.LastNumber}
	s.saveAs(history.OwnData)
}

// ShieldMissed is KeepMissed under a journal, whose operations must not reach these paths.
func (s *State) ShieldMissed(file string, paths []string) {
	s.KeepMissed(file)
	for _, p := range paths {
		s.Edited = append(s.Edited, []byte(p))
	}
	s.leave(s.Reason, Tainted)
}

// NextGeneration numbers the result of a replay that format 2 has begun.
func (s *State) NextGeneration() {
	s.Generation = s.NextNumber()
}

// AnchorChain lets the restore points of formats 1 and 2 lead back from the stored hashes.
func (s *State) AnchorChain(hashesID string, hashesEnd int64, owesPoint bool, now time.Time) {
	s.Saved = s.Whole && owesPoint // those formats have listed it already
	s.Anchor = &undochain.Anchor{
		Header: undochain.Header{Commit: s.Commit, Reason: s.Reason, Made: now},
		Number: s.Generation, HashesID: hashesID, HashesEnd: hashesEnd, Hidden: !s.Saved,
	}
}

// CloseChain records that no further point of those formats follows.
func (s *State) CloseChain(hasPoint func(number uint64) bool) {
	if a := s.Anchor; a != nil {
		s.LastOlder = a.Number
		a.Folders = s.Dirs()
	}
	if s.Loss.Point == s.Generation && !hasPoint(s.Generation) {
		s.Loss.Point = 0
	}
	s.Generation = 0
}
