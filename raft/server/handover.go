package server

import "context"

// handOver transfers the leadership before this device stops, so that the
// cluster does not wait for an election timeout (§3.10). It takes a few round
// trips. If no voter takes over, it ends after about an election timeout.
func (s *Server) handOver() error {
	if err := s.tryHandOver(); err != nil || s.cfg.Core.RollCallTicks == 0 {
		return err
	}
	// If the first try has failed, it has shown which voters are reachable.
	return s.tryHandOver()
}

func (s *Server) tryHandOver() error {
	if s.core.Transfer("") != nil {
		return nil // this device does not lead, or no voter could take over
	}
	s.settle()
	ctx, cancel := context.WithTimeout(context.Background(), s.stopTimeout())
	defer cancel()
	return s.loop(ctx, s.core.Transferring)
}
