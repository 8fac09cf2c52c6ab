package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Choose gives the present content a new ID, because a person has chosen it. BeginRun follows.
func (s *State) Choose(id string) {
	// The warnings about a Swap and about a missed file advise a restore, which must not be repeated after this choice.
	s.Swap = Swap{}
	s.Missed = Missed{}
	s.Copy = takeover.Copy{ID: id, Version: takeover.Version{}.Live(), Time: s.Time}
	// BeginRun is about to enter Authoring, where a false Ended would mean that a run was cut off. That would cast
	// doubt on stored hashes that are right.
	s.Ended = !s.CutOff()
}

// Claim gives the present content the Live version of a new run. BeginRun follows.
func (s *State) Claim(live takeover.Version, now time.Time) {
	// Changes from before this run stay unrecorded until NoteHashesStored.
	s.UnrecordedFrom = s.unrecordedSince()
	s.Version = live
	s.Started = now
	s.Ended = false
}

// BeginRun makes the folders the program's, whatever a person has done to them.
func (s *State) BeginRun(marks []Mark) {
	s.forgetUnsavedLoss()
	s.enter(Authoring)
	s.Reason = packstore.Routine
	s.Edit = Edit{}
	s.Corrupt = nil
	s.Sums = tree.Sums{}
	s.Folders = marks
}

// FollowProgram records the marks of the folders on which the program runs, without judging them.
func (s *State) FollowProgram(marks []Mark) (changed bool) {
	changed = !slices.Equal(marks, s.Folders)
	s.Folders = marks
	return changed
}

// NoteHashesStored records that the stored hashes have all changes from before the present run.
func (s *State) NoteHashesStored() (changed bool) {
	if !s.CutOff() || s.UnrecordedFrom.IsZero() {
		return false
	}
	s.UnrecordedFrom = time.Time{}
	return true
}

// NoteCopied records the last version of the run that a standby has confirmed.
func (s *State) NoteCopied(c Copied) {
	s.Copied = c
}

// EndRun records the orderly end of a run whose last version no other device has. seen is when the folders last
// equalled the stored hashes, or zero.
func (s *State) EndRun(seen time.Time) {
	s.Ended = true
	s.UnrecordedFrom = s.unrecordedSince()
	if !seen.IsZero() {
		// The date of a file can lie one tick of the kernel's clock before its write.
		s.UnrecordedFrom = seen.Add(-tree.ClockTick)
	}
}

// Seal records the end of a run whose last version a standby has too.
func (s *State) Seal(c journal.Commit, now time.Time) {
	s.Commit = c
	s.UnrecordedFrom = now
	s.enter(HandedOver)
}

// RejectRun records the end of a run that has started without one of its folders. The files that the program has made
// since are not the service's data.
func (s *State) RejectRun(folder string, marks []Mark, now time.Time) {
	s.Swap = Swap{Folder: AsInJSON(folder), After: s.LastNumber}
	if slices.ContainsFunc(marks, func(m Mark) bool { return m.Path == s.Swap.Folder && !m.HasFiles }) {
		s.Swap.FoundEmptyAt = now
	}
	s.Edit = Edit{Final: true}
	// The folders must not become the program's own again, because their files come from that run and are no restore.
	s.AwaitsMount = false
	s.invalidate(packstore.Edited, Foreign)
}
