package server

import (
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// application is a Join from a device that is not a member.
type application struct {
	from raft.NodeID
	join raft.Join
	at   time.Time
}

// admit has a leader add a device as a learner, and returns the reason for a refusal. During another change the
// device waits in a queue. Devices that start together also repeat their Joins together, after long pauses,
// so without the queue each pause would admit only one or two.
func (s *Server) admit(st raft.Status, a application) string {
	s.admissions = slices.DeleteFunc(s.admissions, func(old application) bool { return old.from == a.from })
	if reason := s.refusal(st, a); reason != "" {
		return reason
	}
	err := s.core.ProposeChange(raft.Change{Kind: raft.AddLearner, ID: a.from, Name: clip(a.join.Name, raft.MaxNameLen)})
	switch {
	case err == nil:
	case !errors.Is(err, raft.ErrChangePending):
		return clip(err.Error(), raft.MaxReasonLen)
	case len(s.admissions) < raft.MaxMembers: // further devices ask again
		s.admissions = append(s.admissions, a)
	}
	return ""
}

// refusal returns why a device may not join, or "".
func (s *Server) refusal(st raft.Status, a application) string {
	switch {
	case s.lacksLevel(a.from):
		return RefusedOldRelease
	case s.cfg.Refuse != nil && s.cfg.Refuse(a.join) != "":
		return clip(s.cfg.Refuse(a.join), raft.MaxReasonLen)
	case s.cfg.ManualJoin:
		return "this cluster admits devices by hand: edgeraft members add " + string(a.from)
	case s.closed() && !s.comesBack(st, a.join.Replaces):
		return "the cluster is closed to new devices"
	}
	return ""
}

// admitNext tries to admit the first device of the queue. A device whose next Join is overdue may be gone, and is
// dropped from the queue.
func (s *Server) admitNext() {
	overdue := time.Duration((maxJoinWait+1)*s.cfg.Core.HeartbeatTicks) * s.cfg.Tick
	s.admissions = slices.DeleteFunc(s.admissions, func(a application) bool {
		return s.isMember(a.from) || time.Since(a.at) > overdue
	})
	if len(s.admissions) > 0 {
		s.admit(s.core.Status(), s.admissions[0]) // the device learns of a refusal at its next Join
	}
}
