package server

import (
	"maps"
	"sort"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// PeerInfo is the information that this device has about another one.
type PeerInfo struct {
	Run     raft.Run // zero if unknown
	Version string   // version of its program; "" if unknown
	// Holding is the last entry of the member's log, as of its last campaign.
	Holding Holding
	// Notice is the notice that this device has received in this term; "" for none.
	Notice   string
	exchange exchange
	volatile bool // as in Config
	level    int  // as in Config, from its last request to join; 0 if unknown

	copied  time.Time // when a copy of the device was last refused
	left    time.Time // when the device last announced its stop
	leftRun raft.Run  // the run that announced it
	told    time.Time // when tellForeign last introduced this device
	// tellings is the number of introductions that remain after a discovery.
	tellings int
	asked    time.Time // when the device last asked to join a closed cluster
	name     string    // that it gave then

	replaces raft.NodeID // as in its last Join

	referral     Referral
	referralEnds int // the joiner's round in which referral is outdated
	askedInRound int // the joiner's last round with a Join to this device alone
}

// Holding is the position of the last entry of a log.
type Holding = raft.Holding

// CopyAgo returns how long ago a copy of this device was refused. ok is false if
// none was.
func (p *PeerInfo) CopyAgo() (ago time.Duration, ok bool) {
	return time.Since(p.copied), !p.copied.IsZero()
}

// Left returns how long ago the device announced that it stops on purpose. ok is
// false if it never did. The device may have started again since.
func (p *PeerInfo) Left() (ago time.Duration, ok bool) {
	return time.Since(p.left), !p.left.IsZero()
}

// maxPeers is more than a cluster has members. If there are more devices, those
// that are no members are forgotten.
const maxPeers = 2 * raft.MaxMembers

// peer returns the information about a device.
func (s *Server) peer(id raft.NodeID) *PeerInfo {
	if p := s.peers[id]; p != nil {
		return p
	}
	if len(s.peers) >= maxPeers {
		maps.DeleteFunc(s.peers, func(id raft.NodeID, _ *PeerInfo) bool { return !s.isMember(id) })
	}
	p := &PeerInfo{}
	s.peers[id] = p
	return p
}

func (s *Server) isMember(id raft.NodeID) bool {
	_, member := s.core.Config().Member(id)
	return member
}

// peerInfos returns the information about all devices.
func (s *Server) peerInfos() map[raft.NodeID]PeerInfo {
	infos := make(map[raft.NodeID]PeerInfo, len(s.peers))
	for id, p := range s.peers {
		info := *p
		if p.exchange.term != s.core.State().Term {
			info.Notice = ""
		}
		infos[id] = info
	}
	return infos
}

// Applicant is a device that waits for an operator to admit it.
type Applicant struct {
	ID   raft.NodeID
	Name string
}

// applicantFor is the time after its last Join for which a device counts as
// waiting.
const applicantFor = 2 * time.Minute

// applicants returns the devices that asked to join lately and are no members.
func (s *Server) applicants() (waiting []Applicant) {
	for id, p := range s.peers {
		if !s.isMember(id) && time.Since(p.asked) < s.pace().Stretch(applicantFor) {
			waiting = append(waiting, Applicant{id, p.name})
		}
	}
	sort.Slice(waiting, func(i, j int) bool { return waiting[i].ID < waiting[j].ID })
	return waiting
}

// noteHolding stores the last entry of a member's log. Without a leader, all
// voters send it repeatedly. An operator who recovers the cluster compares the
// logs.
func (s *Server) noteHolding(m raft.Message) {
	if !s.isMember(m.From) || m.Cluster != s.core.State().Cluster {
		return
	}
	switch b := m.Body.(type) {
	case raft.PreVoteRequest:
		s.peer(m.From).Holding = Holding{Index: b.LastIndex, Term: b.LastTerm}
	case raft.VoteRequest:
		s.peer(m.From).Holding = Holding{Index: b.LastIndex, Term: b.LastTerm}
	}
}
