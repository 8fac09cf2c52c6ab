package server

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// commitDelay is the time after which a device stores the commit index of a change, if no other write has done so.
// A device that starts alone applies its log only up to that index. The delay lets a burst share one write, and leaves
// a slow card ten seconds of the half minute that the manual promises.
const commitDelay = 20 * time.Second

// Replayed returns a channel that is closed when Run has applied the stored snapshot, and all
// stored entries that this device knows to be committed.
func (s *Server) Replayed() <-chan struct{} { return s.replayed }

// planCommitSave schedules a write of the commit index if the entry e changes the state. An entry that only stores the
// time is not worth a second write. planCommitSave must run before e is applied, because it asks the App whether e
// makes something expire.
func (s *Server) planCommitSave(e raft.Entry) {
	if !s.saveCommitAt.IsZero() || e.Index <= s.core.State().Commit {
		return
	}
	due := s.parts.App.Due()
	if len(e.Data) > 0 || e.Kind == raft.EntryConfig || (due != 0 && due < e.Time) {
		s.saveCommitAt = time.Now().Add(commitDelay)
	}
}

// saveCommitIfDue stores the commit index once the time that planCommitSave has set is reached.
func (s *Server) saveCommitIfDue() {
	if !s.saveCommitAt.IsZero() && !time.Now().Before(s.saveCommitAt) {
		s.saveCommitAt = time.Time{}
		s.core.SaveCommit()
	}
}

// SaveCommit starts to store the commit index now. Run then does not store the index when it ends, where the write
// would delay a restart.
func (s *Server) SaveCommit(ctx context.Context) error {
	return s.do(ctx, func() {
		s.core.SaveCommit()
		s.commitSaved = true
	})
}

// saveLastCommit stores the commit index before the device stops. Without that write, a device that starts alone would
// lack its last change. A full or stuck disk does not hold up the stop.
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
