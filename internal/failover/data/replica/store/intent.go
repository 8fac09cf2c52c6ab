package store

import "github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"

// RecordIntent stores a choice before it is proposed.
func (s *Store) RecordIntent(next origin.Intent) error {
	s.state.Intend(next)
	return s.saveState()
}

// Intents returns the choices that have committed last, or may still do so. The caller must not change them.
func (s *Store) Intents() []origin.Intent { return s.state.Intents }
