package server

import (
	"context"
	"time"
)

// Replayed returns a channel that is closed when Run has applied the stored snapshot, and all
// stored entries that this device knows to be committed.
func (s *Server) Replayed() <-chan struct{} { return s.replayed }

// SaveCommit starts to store the commit index now. Run then does not store it at its end, where
// the write would delay a restart.
func (s *Server) SaveCommit(ctx context.Context) error {
	return s.do(ctx, func() {
		s.core.SaveCommit()
		s.commitSaved = true
	})
}

// saveLastCommit stores the commit index before the device stops. Without it, a device that starts
// alone would lack its last change. A full or stuck disk does not hold up the stop.
func (s *Server) saveLastCommit() error {
	if s.commitSaved {
		return nil
	}
	seq := s.core.SaveCommit()
	s.drain()
	timeout := time.After(s.stopTimeout())
	for s.durable < seq && !s.core.Short() {
		select {
		case r := <-s.disk.results:
			if err := s.saved(r); err != nil {
				return err
			}
			s.drain()
		case <-timeout:
			return nil
		}
	}
	return nil
}
