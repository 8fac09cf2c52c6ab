package origin

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Choose gives the present content a new ID. BeginRun follows.
func (s *State) Choose(id string) {
	// Their warnings advise a restore, which must not be repeated.
	s.Swap = Swap{}
	s.Missed = Missed{}
	s.Copy = takeover.Copy{ID: id, Version: takeover.Version{}.Live(), Time: s.Time}
	s.Ended = !s.CutOff() // so the stored hashes remain as certain as they were
}

// Claim gives the present content the Live version of a run. BeginRun follows.
func (s *State) Claim(live takeover.Version, now time.Time) {
	s.Stopped = s.unrecordedSince() // until this run records its own hashes
	s.Version = live
	s.Started = now
	s.Ended = false
}

// BeginRun makes the folders the program's, whatever a person has done to them.
func (s *State) BeginRun(marks []Mark) {
	s.forgetUnsavedLoss()
	s.enter(Authoring)
	s.Reason = history.Routine
	s.Edit = Edit{}
	s.Corrupt = nil
	s.Sums = tree.Sums{}
	s.Folders = marks
}

// FollowProgram takes the folders on which the program runs, without a judgement.
func (s *State) FollowProgram(marks []Mark) (changed bool) {
	changed = !slices.Equal(marks, s.Folders)
	s.Folders = marks
	return changed
}

// NoteHashesStored records that the stored hashes have all changes from before the present run.
func (s *State) NoteHashesStored() (changed bool) {
	if !s.CutOff() || s.Stopped.IsZero() {
		return false
	}
	s.Stopped = time.Time{}
	return true
}

// NoteCopied records the last version of the run that a standby has confirmed.
func (s *State) NoteCopied(c Copied) {
	s.Copied = c
}

// EndRun is the orderly end of a run whose last version no other device has. seen is when the folders were last seen
// as in the stored hashes, or zero.
func (s *State) EndRun(seen time.Time) {
	s.Ended = true
	s.Stopped = s.unrecordedSince()
	if !seen.IsZero() {
		s.Stopped = seen.Add(-tree.ClockTick)
	}
}

// Seal is the end of a run whose last version a standby has too.
func (s *State) Seal(c journal.Commit, now time.Time) {
	s.Commit = c
	s.Stopped = now
	s.enter(HandedOver)
}

// RejectRun is the end of a run that has started without one of its folders.
func (s *State) RejectRun(folder string, marks []Mark, now time.Time) {
	s.Swap = Swap{Folder: AsInJSON(folder), After: s.LastNumber}
	if slices.ContainsFunc(marks, func(m Mark) bool { return m.Path == s.Swap.Folder && !m.Filled }) {
		s.Swap.Vacant = now
	}
	s.Edit = Edit{Closed: true}
	s.Vacated = false // the files of that program are no restore
	s.leave(history.Edited, Foreign)
}
