package store

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/data/replica/origin"
)

// RecordIntent stores a choice before it is proposed.
func (s *Store) RecordIntent(next origin.Intent) error {
	s.state.Intend(next)
	return s.saveState()
}

// Intents returns the choices that have committed last, or may still do so. The caller must not change them.
func (s *Store) Intents() []origin.Intent { return s.state.Intents }

// isStaged reports whether the journal has a restore whose replay has not begun. Its ID may never have committed.
func (s *Store) isStaged() bool {
	if !s.Behind() || s.state.Replaying > 0 || s.journal.Last().ID == s.state.ID {
		return false
	}
	return slices.ContainsFunc(s.state.Intents, func(i origin.Intent) bool { return i.ID == s.journal.Last().ID })
}
