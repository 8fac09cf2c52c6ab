package origin

import (
	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// NoteScan records the sums of the folders, which were just read.
func (s *State) NoteScan(sums tree.Sums) {
	s.Sums = sums
}

// ReasonToYield names content that the data of the next stream never had. own and next are the IDs of the two.
func (s State) ReasonToYield(own, next string) history.Reason {
	switch {
	case !s.Whole && s.Reason != history.Routine && (own == "" || tree.Lineage(own) == tree.Lineage(next)):
		return s.Reason
	case own == next:
		return history.Failover
	case own == "" && s.Contests == "":
		return history.Initial
	case s.Whole && tree.Lineage(own) == tree.Lineage(next):
		return history.Replaced
	case !s.Whole || s.Phase.Author():
		return history.OwnData
	}
	return history.Replaced
}

// Diverge makes the present version one that is saved before the next one is confirmed.
func (s *State) Diverge(reason history.Reason) {
	switch s.Phase {
	case Following:
		s.enter(Diverged)
	case HandedOver:
		s.enter(Authoring)
		s.Ended = true
	}
	s.saveAs(reason)
}

// BeginFilling gives up the content, which has been kept, for a first copy of the data with this ID.
func (s *State) BeginFilling(id string) {
	s.Commit = journal.Commit{}
	s.ID = id
	s.enter(Filling)
	s.Reason = history.Routine
}

// EndFilling records that the first copy is durable.
func (s *State) EndFilling(c journal.Commit) {
	s.Commit = c
	s.enter(Following)
}

// ExpectDeletion records that the next version removes or empties a file.
func (s *State) ExpectDeletion() {
	s.Reason = history.Deletion
}

// BeginReplay records that the folders may from now on have any part of the journal up to end.
func (s *State) BeginReplay(end int64, hasMoves bool) {
	s.Replaying = end
	s.Moves = hasMoves
}

// EndMoves records that the replay must not repeat its Move operations.
func (s *State) EndMoves() {
	s.Moves = false
}

// EndReplay gives the folders the last version of the journal. intact is false if edited or damaged files are among them.
func (s *State) EndReplay(last journal.Commit, intact bool) {
	s.Commit = last
	s.forgetUnsavedLoss()
	if !intact {
		s.enter(Foreign)
		s.Edit.Closed = true
		return
	}
	s.enter(Following)
	s.Reason = history.Routine
}

// DropJournal ends all versions in the journal, which no longer fit the new salt.
func (s *State) DropJournal(salt uint64) {
	s.Salt = salt
	s.Replaying = 0
	s.Moves = false
	s.Edited = nil
	if s.Phase == Tainted {
		s.enter(Foreign)
	}
}

// Disqualify keeps the program from folders that are unchanged, but lack a version that the device has confirmed.
func (s *State) Disqualify() {
	s.enter(Foreign)
}
