package server

import (
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// A device on volatile storage forgets its votes and the entries that it has
// acknowledged, so it must not count for a quorum. It says so in its messages,
// and the leader keeps it a learner. A cluster without any durable voter has
// nothing to protect, and follows the usual rules.

// noteStorage reads the kind of storage from a message that the core has accepted.
func (s *Server) noteStorage(m raft.Message) {
	if _, answers := m.Body.(raft.AppendResponse); answers {
		s.peer(m.From).volatile = m.Volatile
	}
}

func (s *Server) isVolatile(m raft.Member) bool {
	if m.ID == s.cfg.Core.ID {
		return s.cfg.Volatile
	}
	p := s.peers[m.ID]
	return p != nil && p.volatile
}

// nextVoterChange is raft.NextVoterChange with the rules for volatile storage.
func (s *Server) nextVoterChange(st raft.Status, policy raft.VoterPolicy) (raft.Change, bool) {
	alive := func(m raft.Member) bool {
		p, known := st.Peers[m.ID]
		return m.ID == st.ID || (known && p.CaughtUp && p.Silent <= policy.MaxSilent)
	}
	var volatile, durable []raft.Member // voters
	for _, m := range st.Config.Members {
		switch {
		case m.Role != raft.Voter:
		case s.isVolatile(m):
			volatile = append(volatile, m)
		default:
			durable = append(durable, m)
		}
	}
	for _, m := range st.Config.Members {
		if m.Role == raft.Learner && s.isVolatile(m) && len(durable) > 0 {
			delete(st.Peers, m.ID) // not a candidate for promotion
		}
	}
	if change, ok := raft.NextVoterChange(st, policy); ok || len(volatile) == 0 || !st.CanChange {
		return change, ok
	}
	// The durable voters must be able to go on alone.
	absent := slices.DeleteFunc(slices.Clone(durable), alive)
	if 2*len(absent) >= len(durable) {
		return raft.Change{}, false
	}
	// An absent voter goes first, so that each step keeps a quorum.
	first := max(slices.IndexFunc(volatile, func(m raft.Member) bool { return !alive(m) }), 0)
	return raft.Change{Kind: raft.Demote, ID: volatile[first].ID}, true
}
