package server

import (
	"context"

	"github.com/edgeraft/edgeraft/raft"
)

// send sends the messages of the core.
func (s *Server) send(ms []raft.Message) {
	s.addNotices(ms)
	for _, m := range ms {
		m.Volatile = s.cfg.Volatile
		s.parts.Comms.Send(m)
	}
}

// LeaderSuspected reports that a device seems to be gone. If this device is the
// leader, the follower probes it at once. The report may be false
// (raft.Core.SuspectLeader).
func (s *Server) LeaderSuspected(ctx context.Context, id raft.NodeID) error {
	return s.do(ctx, func() {
		s.catchUp() // without it, the time since the last tick would count against the leader
		s.core.SuspectLeader(id)
	})
}
