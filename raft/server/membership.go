package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// Found makes this blank device the first member of a new cluster.
func (s *Server) Found(ctx context.Context, cluster raft.ClusterID) error {
	var err error
	if e := s.do(ctx, func() { err = s.core.Found(cluster, clip(s.cfg.Name, raft.MaxNameLen)) }); e != nil {
		return fmt.Errorf("create a cluster: %w", e)
	}
	return err
}

// ChangeMember makes a membership change and returns when it is committed. It
// works on every device. While an earlier change is pending, or a learner to
// promote still catches up, it retries. Errors are those of Propose and
// raft.ErrBadChange. If ctx ends during the retries, the error is
// raft.ErrChangePending or raft.ErrBehind, and the change was not made.
func (s *Server) ChangeMember(ctx context.Context, ch raft.Change) error {
	for {
		_, err := s.submit(ctx, "change the membership", nil, func() (raft.ProposalID, error) { return s.requestChange(ch) })
		if errors.Is(err, raft.ErrRemoved) && ch.Kind == raft.Remove && ch.ID == s.cfg.Core.ID {
			return nil // a removed device learns of its removal, but not which request caused it
		}
		if !errors.Is(err, raft.ErrChangePending) && !errors.Is(err, raft.ErrBehind) {
			return err
		}
		if !s.pause(ctx) {
			return err
		}
	}
}

func (s *Server) requestChange(ch raft.Change) (id raft.ProposalID, err error) {
	if ch.Kind == raft.AddLearner && s.lacksLevel(ch.ID) {
		return id, fmt.Errorf("%w: the cluster needs a newer version of edgeraft; upgrade the device %s first", raft.ErrBadChange, ch.ID)
	}
	if p := s.peers[ch.ID]; p != nil && ch.Kind == raft.AddLearner {
		ch.Name = cmp.Or(ch.Name, p.name) // that with which it has asked to join
	}
	return s.core.RequestChange(ch)
}

// pause waits briefly: a change takes about one round trip. It
// returns false if ctx ends. The pauses need no jitter, because there are few
// callers, and only the loop may use the core's random source.
func (s *Server) pause(ctx context.Context) bool {
	select {
	case <-time.After(s.pace().Brief() / 2):
		return true
	case <-ctx.Done():
		return false
	}
}

// Transfer asks the leader to hand over to a voter. With "" the leader chooses
// one. Transfer returns the new leader when this device knows one. If ctx ends
// first, the error is raft.ErrOutcomeUnknown, because the transfer may still
// happen.
func (s *Server) Transfer(ctx context.Context, to raft.NodeID) (raft.NodeID, error) {
	var old raft.NodeID
	var refused error
	err := s.do(ctx, func() {
		if old = s.core.Leader(); old == "" || old != to {
			refused = s.core.RequestTransfer(to)
		}
	})
	if err != nil {
		return "", fmt.Errorf("hand over leadership: %w", orNoLeader(ctx, err))
	}
	if refused != nil {
		return "", refused
	}
	for {
		var leader raft.NodeID
		err := s.do(ctx, func() { leader = s.core.Leader() })
		if err == nil && leader != "" && (leader != old || leader == to) {
			return leader, nil
		}
		if err != nil || !s.pause(ctx) {
			return "", fmt.Errorf("hand over leadership: no other leader is known yet: %w", raft.ErrOutcomeUnknown)
		}
	}
}
