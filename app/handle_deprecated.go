//lint:file-ignore SA1019 This file serves the deprecated calls.

package app

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// This file has the calls and metrics that programs for release 0.1 use.

func (s *Server) promoteMember(ctx context.Context, req *request) (any, error) {
	return s.changeMember(ctx, req, req.name, raft.Change{Kind: raft.Promote})
}

func (s *Server) demoteMember(ctx context.Context, req *request) (any, error) {
	return s.changeMember(ctx, req, req.name, raft.Change{Kind: raft.Demote})
}

func (s *Server) changeKeys(ctx context.Context, _ *request, body api.KeyChange) (any, error) {
	actions := []string{api.KeyRotate, api.KeyAdd, api.KeyReplace, api.KeyDropOld}
	body.Key = strings.TrimSpace(body.Key)
	node, ok := s.Node.(KeyKeeper)
	switch {
	case !ok:
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "the invitation of this agent cannot be changed")
	case !slices.Contains(actions, body.Action):
		return nil, badRequest("the action is %q; give one of %s", body.Action, strings.Join(actions, ", "))
	case (body.Key != "") != (body.Action == api.KeyAdd || body.Action == api.KeyReplace):
		return nil, badRequest("give a key with the actions %s and %s, and with no other", api.KeyAdd, api.KeyReplace)
	}
	return node.ChangeKeys(ctx, body)
}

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

func (x *exposed) deprecated(s api.Status) {
	x.family("edgeraft_warning", gauge, "Deprecated: use edgeraft_finding.")
	seen := map[string]bool{}
	for _, w := range s.Warnings {
		if !seen[w.Code] {
			seen[w.Code] = true
			x.sample("edgeraft_warning", 1, "code", w.Code)
		}
	}
	x.family("edgeraft_member_last_contact_seconds", gauge, "Deprecated: use edgeraft_member_up.")
	for _, m := range s.Members {
		if m.LastContactMS != nil {
			x.sample("edgeraft_member_last_contact_seconds", float64(*m.LastContactMS)/1000, "member", m.ID, "name", m.Name)
		}
	}
}
