package server

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// Referral is the answer of a member to a device that asks to join. The members have no roles.
type Referral struct {
	From raft.Member
	// Leader is zero if From knows no leader.
	Leader raft.Member
}

// referralRounds is the number of Joins for which an answer counts, because single answers may be lost.
const referralRounds = 3

// followReferral asks the leader that a member names. Only the leader admits devices, and a Join to all
// reaches only known addresses. For a Join to one device, Comms searches the address.
func (s *Server) followReferral(from raft.NodeID, a raft.JoinAnswer) {
	if !s.join.active {
		return
	}
	p := s.peer(from)
	p.referral = Referral{From: raft.Member{ID: from, Name: a.Name}, Leader: raft.Member{ID: a.Leader, Name: a.LeaderName}}
	p.referralEnds = s.join.round + referralRounds
	switch a.Leader {
	case "", from, s.cfg.Core.ID, s.core.Leader():
		return
	}
	// A leader is asked only once in a round. Otherwise two members that name each other would keep this device asking.
	if leader := s.peer(a.Leader); leader.askedInRound != s.join.round {
		leader.askedInRound = s.join.round
		s.sayHello(a.Leader)
	}
}

// referrals returns the recent answers, ordered by their senders.
func (s *Server) referrals() []Referral {
	if !s.join.active {
		return nil
	}
	var recent []Referral
	for _, id := range slices.Sorted(maps.Keys(s.peers)) {
		if p := s.peers[id]; s.join.round < p.referralEnds {
			recent = append(recent, p.referral)
		}
	}
	return recent
}

func (s *Server) memberName(id raft.NodeID) string {
	m, _ := s.core.Config().Member(id)
	return m.Name
}
