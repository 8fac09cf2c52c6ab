package origin

import "time"

// NoteSaved records that a saved state has the content of the folders.
func (s *State) NoteSaved(number uint64) {
	s.Saved = true
	if s.Loss.Unsaved() {
		s.Loss.Point = number
	}
}

// DoubtSaved makes unique content be saved again, because the saved state of an earlier attempt may have ended since.
func (s *State) DoubtSaved() {
	s.Saved = s.Saved && !s.Phase.Unique()
}

// NoteShortened records that restore points have ended for lack of room.
func (s *State) NoteShortened(now time.Time) {
	s.ShortenedAt = now
}

// NoteRuntime records the reading of the clock by which the saved states age.
func (s *State) NoteRuntime(runtime time.Duration) {
	s.Runtime = runtime
}

// ChooseTag sets the suffix of the IDs of the saved states.
func (s *State) ChooseTag(tag uint64) {
	s.Tag = &tag
}
