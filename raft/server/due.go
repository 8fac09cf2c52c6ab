package server

import (
	"sync/atomic"

	"github.com/edgeraft/edgeraft/raft"
)

// dueEvery is the shortest time between two empty commands, in milliseconds.
// Changes that fall due within this time share an entry and a write.
const dueEvery = 250

// Only entries store cluster time, so a power cut of all devices takes it back to
// the last entry. While a deadline exists, an idle leader therefore writes a
// checkpoint after a share of the remaining time, within these limits in
// milliseconds.
const (
	checkpointShare = 20
	minCheckpoint   = 5 * 1000
	maxCheckpoint   = 10 * 60 * 1000
)

// due is the state of a leader's empty command.
type due struct {
	proposed  bool      // there is a current command
	notBefore raft.Time // on the device's own clock
	// offset is the difference between cluster time and the device's own clock, for
	// callers outside of the loop.
	offset atomic.Int64
	limit  atomic.Uint64 // raft.Core.ClusterTimeLimit, for the same callers
}

// proposeDue makes a leader propose an empty command when something in the state
// is due (App.Due). A command that fails, or is lost with the leadership, is
// repeated.
func (s *Server) proposeDue() {
	if wait, ok := s.untilDue(); !ok || wait > 0 {
		return
	}
	s.due.notBefore = s.clock.now() + dueEvery
	s.due.proposed = true
	s.proposeOwn(nil, func(error) { s.due.proposed = false })
}

// untilDue returns the milliseconds until the next empty command. ok is false if
// nothing will be due, and on devices that do not lead.
func (s *Server) untilDue() (wait raft.Time, ok bool) {
	if s.core.Role() != raft.Leader || s.due.proposed || s.failed != nil {
		return 0, false
	}
	at := s.nextEntryTime()
	if at == 0 {
		return 0, false
	}
	// The time of the entry must be later than at, not equal, because both are
	// rounded down.
	if now := s.core.ClusterTime(); now <= at {
		wait = at - now + 1
	}
	if now := s.clock.now(); now < s.due.notBefore {
		wait = max(wait, s.due.notBefore-now)
	}
	return wait, true
}

// nextEntryTime returns the cluster time after which the log needs another entry,
// or 0.
func (s *Server) nextEntryTime() raft.Time {
	_, _, stored := s.core.AppliedEntry()
	at := s.parts.App.Due()
	if at > stored {
		pause := min(max((at-stored)/checkpointShare, minCheckpoint), maxCheckpoint)
		at = min(at, stored+pause)
	}
	if milestone := s.cfg.Milestone; stored < milestone && (at == 0 || milestone < at) {
		return milestone
	}
	return at
}

// publishClusterTime lets other goroutines read cluster time while the loop sleeps. The
// limit comes last and is read first, so that no reader has a new limit and an old offset.
func (s *Server) publishClusterTime() {
	s.due.offset.Store(int64(s.core.ClusterTime()) - int64(s.clock.now()))
	s.due.limit.Store(uint64(s.core.ClusterTimeLimit()))
}

// ClusterTime returns this device's estimate of cluster time. It may be called
// from any goroutine.
func (s *Server) ClusterTime() raft.Time {
	limit := raft.Time(s.due.limit.Load())
	return min(raft.Time(max(s.due.offset.Load()+int64(s.clock.now()), 0)), limit)
}
