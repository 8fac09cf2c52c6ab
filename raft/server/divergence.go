package server

// Diverged reports whether this device has applied an entry that its cluster has lost (raft.Core.Diverged). It may be
// called from any goroutine, and never waits.
func (s *Server) Diverged() bool { return s.diverged.Load() }

// noteDivergence passes the core's answer on to Diverged.
func (s *Server) noteDivergence() {
	if now := s.core.Diverged(); now != s.diverged.Load() {
		s.diverged.Store(now)
		s.healthChanged()
	}
}
