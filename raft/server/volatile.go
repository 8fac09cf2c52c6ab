package server

import (
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// A device on volatile storage forgets its votes and the entries that it has acknowledged, so it must not count for a
// quorum. The device says so in its messages, and the leader makes it a learner. Until then the device is still a
// voter, and it is a voter again after each boot from a read-only card. Server.counts decides whether such a voter
// counts. A cluster without any durable voter has nothing to protect, and follows the usual rules.

// noteStorage reads the kind of storage from a message of a member.
func (s *Server) noteStorage(m raft.Message) {
	if m.Cluster == s.core.State().Cluster && s.isMember(m.From) {
		s.peer(m.From).volatile = m.Volatile
	}
}

// counts reports whether the votes and acknowledgements of a member may reach the core. Only so many volatile voters
// count that a quorum still needs all durable voters. If the durable voters are a quorum by themselves, no volatile
// voter counts. Either way, any two quorums share a durable voter, which remembers its vote and its entries. A voter
// that has not been heard is assumed to be durable.
func (s *Server) counts(id raft.NodeID) bool {
	conf := s.core.Config()
	if m, _ := conf.Member(id); !conf.IsVoter(id) || !s.isVolatile(m) {
		return true
	}
	var volatile []raft.NodeID
	for _, m := range conf.Members {
		switch {
		case m.Role != raft.Voter || !s.isVolatile(m):
		case m.ID == s.cfg.Core.ID: // the core always counts this device
			volatile = slices.Insert(volatile, 0, m.ID)
		default:
			volatile = append(volatile, m.ID)
		}
	}
	durable := conf.Voters() - len(volatile)
	return durable == 0 || slices.Index(volatile, id) < conf.Quorum()-durable
}

// withheld reports whether a message must be kept from the core, because it would let a volatile voter count that must
// not count. A device that does not count gets no votes either, because the core would add its own vote.
func (s *Server) withheld(m raft.Message) bool {
	switch m.Body.(type) {
	case raft.PreVoteResponse, raft.VoteResponse:
		return !s.counts(m.From) || !s.counts(s.cfg.Core.ID)
	case raft.AppendResponse:
		return !s.counts(m.From)
	}
	return false
}

func (s *Server) isVolatile(m raft.Member) bool {
	if m.ID == s.cfg.Core.ID {
		return s.cfg.Volatile
	}
	p := s.peers[m.ID]
	return p != nil && p.volatile
}

// nextVoterChange returns the change that raft.NextVoterChange asks for, but promotes no volatile learner beside a
// durable voter. If there is no such change, it may demote a volatile voter.
func (s *Server) nextVoterChange(st raft.Status, policy raft.VoterPolicy) (raft.Change, bool) {
	alive := func(m raft.Member) bool {
		p, known := st.Peers[m.ID]
		return m.ID == st.ID || (known && p.CaughtUp && p.Silent <= policy.MaxSilent)
	}
	// volatile and durable have only voters.
	var volatile, durable []raft.Member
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
			delete(st.Peers, m.ID) // this hides the learner from raft.NextVoterChange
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
