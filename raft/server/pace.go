package server

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
)

func (s *Server) pace() pace.Pace {
	return pace.Pace(time.Duration(s.cfg.Core.HeartbeatTicks) * s.cfg.Tick)
}

// briefTicks is pace.Pace.Brief in ticks.
func (s *Server) briefTicks() int { return max(int(s.pace().Brief()/s.cfg.Tick), 1) }

// beatNow has the leader exchange a heartbeat with all members, unless the next heartbeat comes soon anyway. It works
// on every member, and with a leader of any release.
func (s *Server) beatNow() {
	if s.pace().Slow() {
		s.core.PlainRead() // the leader confirms a read with a round of heartbeats
	}
}
