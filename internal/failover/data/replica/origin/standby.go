package origin

import (
	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// NoteScan records the sums of the folders, which were just read.
func (s *State) NoteScan(sums tree.Sums) {
	s.Sums = sums
}

// ReasonToYield returns the reason for saving content that is about to be replaced by data which never had it. own is
// the ID of the content, and next is the ID of that data.
func (s State) ReasonToYield(own, next string) packstore.Reason {
	switch {
	case !s.Whole && s.Reason != packstore.Routine && (own == "" || tree.Lineage(own) == tree.Lineage(next)):
		// The content has been edited or damaged, and keeps that reason.
		return s.Reason
	case own == next:
		return packstore.Failover
	case own == "" && s.Contests == "":
		// The folders were never replicated, and have no more data than the service.
		return packstore.Initial
	case s.Whole && tree.Lineage(own) == tree.Lineage(next):
		// A person has chosen other data for the same service.
		return packstore.Replaced
	case !s.Whole || s.Phase.Author():
		// The content is not whole, or the program has made it here for another lineage.
		return packstore.OwnData
	}
	return packstore.Replaced
}

// Diverge marks the present version to be saved before the next version is confirmed.
func (s *State) Diverge(reason packstore.Reason) {
	switch s.Phase {
	case Following:
		s.enter(Diverged)
	case HandedOver:
		// HandedOver would claim that another device has the content. Authoring says that it was made here, and may be
		// the only copy.
		s.enter(Authoring)
		s.Ended = true
	}
	s.setReason(reason)
}

// BeginFilling gives the content up for a first copy of the data with this ID. The caller has saved that content.
func (s *State) BeginFilling(id string) {
	s.Commit = journal.Commit{}
	s.ID = id
	s.enter(Filling)
	s.Reason = packstore.Routine
}

// EndFilling records that the first copy is durable.
func (s *State) EndFilling(c journal.Commit) {
	s.Commit = c
	s.enter(Following)
}

// ExpectDeletion records that the next version removes or empties a file, so that the present content gets a restore
// point.
func (s *State) ExpectDeletion() {
	s.Reason = packstore.Deletion
}

// BeginReplay records that the folders may from now on have any part of the journal up to end. It is stored before the
// replay, so that those changes do not pass for edits after a power cut.
func (s *State) BeginReplay(end int64, hasMoves bool) {
	s.Replaying = end
	s.Moves = hasMoves
}

// EndMoves records that the replay has carried out its Move operations, which unlike the others must not be repeated.
func (s *State) EndMoves() {
	s.Moves = false
}

// EndReplay gives the folders the last version of the journal. intact is false if edited or damaged files are still
// among them.
func (s *State) EndReplay(last journal.Commit, intact bool) {
	s.Commit = last
	s.forgetUnsavedLoss()
	if !intact {
		s.enter(Foreign)
		s.Edit.Final = true
		return
	}
	s.enter(Following)
	s.Reason = packstore.Routine
}

// DropJournal gives up all versions in the journal. Their checksums no longer fit the new salt.
func (s *State) DropJournal(salt uint64) {
	s.Salt = salt
	s.Replaying = 0
	s.Moves = false
	s.EditedInJournal = nil
	if s.Phase == Tainted {
		s.enter(Foreign)
	}
}

// Disqualify keeps the program from starting on folders that are unchanged, but lack a version that the device has
// confirmed.
func (s *State) Disqualify() {
	s.enter(Foreign)
}
