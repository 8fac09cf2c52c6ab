package app

import (
	"context"
	"errors"
	"sync"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// Changes of the members and the founding do not pass through the table of idempotency keys, so their repetitions are
// recognized here.

// unlessRepeated returns the error of a change of members, or nil if the request has an idempotency key and the change
// is already in effect.
func (s *Server) unlessRepeated(ctx context.Context, req *request, change raft.Change, err error) error {
	if req.key == "" || !errors.Is(err, raft.ErrBadChange) || s.Node.Barrier(ctx) != nil {
		return err
	}
	status, statusErr := s.Node.Status(ctx)
	role := ""
	for _, m := range status.Members {
		if m.ID == string(change.ID) {
			role = m.Role
		}
	}
	done := false
	switch change.Kind {
	case raft.AddLearner:
		done = role != "" // the learner may have been promoted since
	case raft.Remove:
		done = role == ""
	case raft.Promote:
		done = role == raft.Voter.String()
	case raft.Demote:
		done = role == raft.Learner.String()
	}
	if statusErr != nil || !done {
		return err
	}
	req.w.Header().Set(api.HeaderRepeated, "true")
	return nil
}

// keyedInit remembers the answer to an init with an idempotency key, until the process ends.
type keyedInit struct {
	mu    sync.Mutex
	key   string
	setup api.Setup
}

func (s *Server) foundOnce(ctx context.Context, req *request) (api.Setup, error) {
	first := &s.keyedInit
	first.mu.Lock()
	defer first.mu.Unlock()
	cluster, err := s.cluster.id(ctx)
	switch {
	case err != nil:
		return api.Setup{}, err
	case cluster == "":
		first.key = req.key
		first.setup, err = s.initNode(ctx, req)
		return first.setup, err
	case req.key == first.key:
		req.w.Header().Set(api.HeaderRepeated, "true")
		first.setup.ClusterID = cluster // the first call may have timed out
		return first.setup, nil
	}
	return s.initNode(ctx, req)
}
