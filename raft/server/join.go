package server

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/raft"
)

// joiner sends Join messages while this device hears no leader, with growing
// pauses.
type joiner struct {
	wait   int // ticks until the next Join; 0: now
	since  int // ticks since the last Join
	gap    int // least ticks between two Joins; grows with each early one
	pause  int // pause after the next Join, in ticks
	active bool
	round  int    // Joins sent to all devices
	hellos int    // Joins sent as a member since the start
	reason string // reason of the last refusal
}

// The pauses between two Joins, in heartbeat intervals. Somebody may wait for the end of
// firstJoinWait and maxRefusedWait, so these two count in briefTicks.
const (
	firstJoinWait = 1
	maxJoinWait   = 16
	// maxFoundingWait is for a blank device that founds a cluster with others. The
	// other founders must not take it for silent (founding in package raft) and
	// should not wait long for it.
	maxFoundingWait = 4
	// maxRefusedWait is for a device that the leader refused, which may wait for
	// days.
	maxRefusedWait = 64
)

// startHellos is the number of Joins that a member sends after its start even if
// it hears a leader. Followers send no messages to each other. After a Join they
// know each other's address and have a session, so the next election loses no
// time.
const startHellos = 2

// hurry sends the next Join earlier. The first few are sent at once, later ones
// at least a heartbeat after the last one. Announcements can be forged, and must
// not make this device flood the addresses in them.
func (j *joiner) hurry(beat int) {
	if due := max(j.gap-j.since, 0); due < j.wait {
		j.wait = due
		j.gap = min(max(2*j.gap, 1), beat)
	}
	j.pause = 0
}

func (j *joiner) tick() {
	j.since++
	j.wait = max(j.wait-1, 0)
}

// answered stores the reason for a refusal. Only the leader gives one; followers
// only name the leader.
func (j *joiner) answered(from raft.NodeID, a raft.JoinAnswer) {
	if from == a.Leader {
		j.reason = a.Reason
	}
}

// askToJoin sends Join to all reachable devices while this device has no leader.
// Members do so too, because the leader may not know their new address after a
// restart. A removed device does not ask again.
func (s *Server) askToJoin() {
	member := len(s.core.Config().Members) > 0
	hello := member && s.join.hellos < startHellos
	beat := s.cfg.Core.HeartbeatTicks
	was := s.join.active
	s.join.active = (s.core.Leader() == "" || hello) && !s.core.Removed() || s.replacing()
	if !s.join.active {
		s.join.gap = 0
	} else if !was && member && !hello {
		// All devices lose a leader at the same moment, and each would send to every
		// other one. Most likely the voters elect another leader before this wait
		// ends.
		s.join.wait = max(s.join.wait, beat+s.cfg.Core.Random(beat))
	}
	if !s.join.active || s.join.wait > 0 {
		return
	}
	brief := s.briefTicks()
	longest := maxJoinWait * beat
	switch {
	case !member && s.join.reason != "":
		longest = maxRefusedWait * brief
	case s.core.Founds():
		longest = maxFoundingWait * beat
	}
	s.join.pause = min(max(2*s.join.pause, firstJoinWait*brief), longest)
	s.join.wait, s.join.since = s.join.pause+s.cfg.Core.Random(brief), 0
	if member {
		s.join.hellos++
	}
	s.join.round++
	s.sayHello("")
}

// Discovered reports a discovered device; "" stands for any device. A device
// without a cluster asks to join at once. A member tells the discovered device
// about this cluster, or repeats what may have been lost between the two.
func (s *Server) Discovered(ctx context.Context, id raft.NodeID) error {
	return s.do(ctx, func() {
		s.catchUp()
		s.join.hurry(s.cfg.Core.HeartbeatTicks)
		for _, m := range s.core.Config().Members {
			if m.ID != s.cfg.Core.ID && (id == "" || id == m.ID) {
				s.core.Reconnected(m.ID)
			}
		}
		if id.Valid() && id != s.cfg.Core.ID && !s.core.State().Cluster.IsZero() {
			s.peer(id).tellings, s.telling = tellings, true
			s.tellForeign(id)
		}
	})
}

// DoubtRemoval lets this device take part again after a stolen device may have called it
// removed.
func (s *Server) DoubtRemoval(ctx context.Context) error {
	return s.do(ctx, s.core.DoubtRemoval)
}

// RefusedOldRelease is the Status.JoinReason of a device that lacks the level of the cluster. Other releases
// send the same words, so they must not change.
const RefusedOldRelease = "the cluster needs a newer version of edgeraft; upgrade this device"

// receiveJoin handles a Join. A leader admits the sender as a learner. Followers
// name the leader.
func (s *Server) receiveJoin(m raft.Message, b raft.Join) {
	st := s.core.Status()
	if st.Cluster.IsZero() {
		// Two copies of a blank device could each found a cluster.
		if known := s.recordRun(m.From, b.Run, b.Version); known != (raft.Run{}) {
			s.say(m.From, raft.JoinAnswer{Known: known})
			return
		}
		s.core.HearJoin(m.From, m.Cluster, b)
		return
	}
	if m.Cluster.IsZero() {
		s.core.TellFounded(m.From)
	}
	if !m.Cluster.IsZero() && m.Cluster != st.Cluster {
		s.foreign(m)
		s.say(m.From, raft.JoinAnswer{}) // so that the other cluster learns of the conflict
		return
	}
	answer := raft.JoinAnswer{Leader: st.Leader, Run: s.run(), Version: s.version(), Known: s.recordRun(m.From, b.Run, b.Version)}
	if answer.Known != (raft.Run{}) {
		s.say(m.From, answer)
		return
	}
	answer.Name = s.memberName(st.ID)
	answer.LeaderName = s.memberName(st.Leader)
	s.peer(m.From).level = max(b.Level, 1)
	s.peer(m.From).replaces = b.Replaces
	_, known := st.Config.Member(m.From)
	if !known && !b.Member && s.closed() {
		p := s.peer(m.From)
		p.asked, p.name = time.Now(), clip(b.Name, raft.MaxNameLen)
	}
	if known && s.hello.copyCheck > 0 && !s.hello.confirmedBy[m.From] {
		// After a power cut of all devices, the first devices to start reach no
		// other one. They need an answer from the devices that start later.
		s.sayHello(m.From)
	}
	switch {
	case !known && b.Member:
		s.core.TellRemoved(m.From)
		return
	case known && st.Role == raft.Leader && b.Replaces != "":
		answer.Reason = s.replace(st, m.From, b.Replaces)
	case known || st.Role != raft.Leader:
	default:
		answer.Reason = s.admit(st, application{m.From, b, time.Now()})
	}
	s.say(m.From, answer)
	if known && st.Role == raft.Leader {
		s.beatNow() // a member follows a leader only after a heartbeat
	}
}

// lacksLevel reports whether a device has asked to join with a lower level than the cluster has used.
func (s *Server) lacksLevel(id raft.NodeID) bool {
	p := s.peers[id]
	if p == nil || s.cfg.UsedLevel == nil {
		return false
	}
	return p.level != 0 && p.level < s.cfg.UsedLevel()
}

// closed reports whether new devices have to wait for an operator.
func (s *Server) closed() bool { return s.cfg.ManualJoin || s.cfg.MayJoin != nil && !s.cfg.MayJoin() }

// comesBack reports whether a device may be a member that has lost its storage.
// Then that member is silent.
func (s *Server) comesBack(st raft.Status, was raft.NodeID) bool {
	_, member := st.Config.Member(was)
	return member && !s.alive(st, was)
}

// alive reports whether a leader has heard a device lately.
func (s *Server) alive(st raft.Status, id raft.NodeID) bool {
	p, known := st.Peers[id]
	return id == st.ID || known && p.Silent <= s.cfg.Core.ElectionTicks
}

// replaces returns the member whose place this device should take, "" for none.
// Of several earlier IDs it returns one that is still a member, else the newest.
func (s *Server) replaces() raft.NodeID {
	var old raft.NodeID
	for _, old = range s.cfg.Replaces {
		if s.isMember(old) {
			return old
		}
	}
	return old
}

// replacing reports whether this device is a member, and so is the one whose
// place it should take.
func (s *Server) replacing() bool {
	return s.isMember(s.cfg.Core.ID) && s.isMember(s.replaces())
}

// replace does the next step to give a device its old place after it lost its
// storage. First the device gets a vote, if the old member had one. Then the old
// member is removed. replace returns the reason for a delay, as a text for people.
func (s *Server) replace(st raft.Status, who, old raft.NodeID) string {
	was, ok := st.Config.Member(old)
	switch {
	case !ok || old == who:
		return ""
	case s.alive(st, old):
		return "the device it says it replaces is alive; see edgeraft members list"
	case s.cfg.ManualJoin:
		return "this cluster is changed by hand: edgeraft members remove " + string(old)
	}
	change := raft.Change{Kind: raft.Remove, ID: old}
	if was.Role == raft.Voter && !st.Config.IsVoter(who) {
		change = raft.Change{Kind: raft.Promote, ID: who}
	}
	if err := s.core.ProposeChange(change); err != nil {
		return clip(err.Error(), raft.MaxReasonLen)
	}
	return ""
}

// continueReplacements has a leader take the next steps between two Joins. A step may need a roll call, whose
// answers would be too old at the next Join.
func (s *Server) continueReplacements() {
	if s.core.Role() != raft.Leader {
		return
	}
	for id, p := range s.peers {
		if !s.isMember(p.replaces) || !s.isMember(id) {
			continue
		}
		if st := s.core.Status(); s.alive(st, id) {
			s.replace(st, id, p.replaces) // the device learns of a delay at its next Join
		}
	}
}

// clip returns text as valid UTF-8 of at most n bytes, for a message.
func clip(text string, n int) string {
	text = strings.ToValidUTF8(text, "?")
	for len(text) > n {
		_, size := utf8.DecodeLastRuneInString(text)
		text = text[:len(text)-size]
	}
	return text
}

// proposeMembership makes a leader promote learners, and demote voters that are
// dead.
func (s *Server) proposeMembership() {
	conf := s.core.Config()
	if s.core.Role() != raft.Leader || (len(conf.Members) == conf.Voters() && conf.Voters() <= 3 && !slices.ContainsFunc(conf.Members, s.isVolatile)) {
		return // there is no learner to promote, and no voter to demote
	}
	policy := raft.VoterPolicy{
		MaxVoters: s.cfg.MaxVoters, MaxSilent: 3 * s.cfg.Core.HeartbeatTicks, DeadAfter: int(s.cfg.DeadAfter / s.cfg.Tick),
	}
	st := s.core.Status()
	for _, m := range conf.Members {
		if m.Role == raft.Learner && s.cfg.MayPromote != nil && !s.cfg.MayPromote(m.ID) {
			delete(st.Peers, m.ID)
		}
	}
	if ch, ok := s.nextVoterChange(st, policy); ok {
		// The change fits the configuration. If it fails, the next tick repeats it.
		_ = s.core.ProposeChange(ch)
	}
}
