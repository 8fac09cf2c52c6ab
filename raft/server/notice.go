package server

import (
	"context"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// A notice is a short text about the health of devices. A follower has one for
// its leader, and the leader has one for all followers. The server transports
// notices and does not read them.
//
// Notices are sent with append requests and their answers. The sender repeats a
// notice until the receiver has confirmed its checksum, so a lost message does
// no harm. After both sides have confirmed, messages carry no notice. Each term
// starts again.
type notices struct {
	report  string // from this device to its leader
	summary string // from this device, while it leads, to all members
}

// exchange is the state of the exchange with one device.
type exchange struct {
	term raft.Term
	owed bool      // the received notice is not confirmed yet
	has  uint32    // checksum that the peer confirmed
	sent time.Time // when the notice was last sent
	// offered is the checksum of the notice that is on its way or has arrived, 0 for none.
	offered uint32
}

// noNotice is the checksum that requests a notice.
const noNotice = 1

// sumOf returns the checksum of a notice. It is never 0 or noNotice.
func sumOf(text string) uint32 {
	return max(crc32.ChecksumIEEE([]byte(text)), noNotice+1)
}

// SetNotices sets the notice of this device for its leader, and its notice for
// all other members while it leads. Each is valid UTF-8 of at most
// raft.MaxNoticeLen bytes.
func (s *Server) SetNotices(ctx context.Context, report, summary string) error {
	if len(report) > raft.MaxNoticeLen || len(summary) > raft.MaxNoticeLen {
		return fmt.Errorf("set the notices: %d and %d bytes, the limit is %d", len(report), len(summary), raft.MaxNoticeLen)
	}
	return s.do(ctx, func() { s.notices = notices{report, summary} })
}

// hurryNotice keeps a notice from waiting for a slow heartbeat. It tries once for each notice and
// receiver, so a silent member causes no further traffic.
func (s *Server) hurryNotice() {
	own := s.ownNotice()
	if !s.pace().Slow() || own == "" {
		return
	}
	sum := sumOf(own)
	news := false
	for _, m := range s.core.Config().Members {
		if !s.getsNotice(m.ID) {
			continue
		}
		if x := &s.noticePeer(m.ID).exchange; x.offered != sum {
			x.offered = sum
			x.sent = time.Time{}
			news = true
		}
	}
	if news {
		s.beatNow()
		s.drain()
	}
}

// getsNotice reports whether the notice of this device is for a member.
func (s *Server) getsNotice(id raft.NodeID) bool {
	if s.core.Role() == raft.Leader {
		return id != s.cfg.Core.ID
	}
	return id == s.core.Leader()
}

// ownNotice returns the notice for the current role.
func (s *Server) ownNotice() string {
	if s.core.Role() == raft.Leader {
		return s.notices.summary
	}
	return s.notices.report
}

// noticePeer returns a device with the state of the exchange in this term.
func (s *Server) noticePeer(id raft.NodeID) *PeerInfo {
	p := s.peer(id)
	if term := s.core.State().Term; p.exchange.term != term {
		p.Notice, p.exchange = "", exchange{term: term}
	}
	return p
}

// addNotices adds notices and confirmations to outgoing messages.
func (s *Server) addNotices(ms []raft.Message) {
	if s.notices == (notices{}) {
		return // the agent does not use notices
	}
	own := s.ownNotice()
	sum := sumOf(own)
	for i := range ms {
		switch ms[i].Body.(type) {
		case raft.AppendRequest, raft.AppendResponse:
		default:
			continue
		}
		p := s.noticePeer(ms[i].To)
		switch {
		case p.Notice == "":
			ms[i].NoticeSeen = noNotice
		case p.exchange.owed:
			ms[i].NoticeSeen, p.exchange.owed = sumOf(p.Notice), false
		}
		// Several requests may be sent in one round trip. Only one of them carries
		// the notice.
		pause := s.pace().Brief() / 2
		if p.exchange.has != sum && time.Since(p.exchange.sent) >= pause {
			ms[i].Notice, p.exchange.sent = own, time.Now()
			p.exchange.offered = sum
		}
	}
}

// receiveNotice reads the notice and the confirmation of a message that the core
// has accepted.
func (s *Server) receiveNotice(m raft.Message) {
	if m.Notice == "" && m.NoticeSeen == 0 || m.Term != s.core.State().Term {
		return
	}
	p := s.noticePeer(m.From)
	if m.NoticeSeen != 0 {
		p.exchange.has = m.NoticeSeen
		if m.NoticeSeen != p.exchange.offered {
			p.exchange.offered = 0
		}
	}
	if m.Notice != "" {
		if m.Notice != p.Notice {
			s.healthChanged()
		}
		p.Notice, p.exchange.owed = m.Notice, true
	}
}

// healthChanged reports a change in the health of a member.
func (s *Server) healthChanged() {
	if s.cfg.HealthChanged != nil {
		s.cfg.HealthChanged()
	}
}

// sayLeaving tells the other members that this device stops on purpose. If the
// message is lost, the other members report a failure of this device.
func (s *Server) sayLeaving() {
	if !s.isMember(s.cfg.Core.ID) {
		return
	}
	for _, m := range s.core.Config().Members {
		if m.ID != s.cfg.Core.ID {
			s.say(m.ID, raft.Leaving{})
		}
	}
}

// receiveLeaving notes that a member stops on purpose.
func (s *Server) receiveLeaving(m raft.Message) {
	if s.isMember(m.From) && m.Cluster == s.core.State().Cluster {
		p := s.peer(m.From)
		p.left = time.Now()
		p.leftRun = p.Run
		s.healthChanged()
	}
}

// noteReturn forgets the stop of a member that takes part in a new run. Otherwise only a later
// heartbeat would tell a quick restart from the last messages before the stop.
func (s *Server) noteReturn(id raft.NodeID) {
	p := s.peers[id]
	if p == nil || p.left.IsZero() {
		return
	}
	if s.pace().Slow() && p.Run != p.leftRun {
		p.left = time.Time{}
		s.healthChanged()
	}
}
