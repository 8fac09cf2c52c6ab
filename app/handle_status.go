package app

import (
	"cmp"
	"context"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// sendStatus passes the part of the status that the request may see to encode, and sends the result.
func (s *Server) sendStatus(req *request, contentType string, encode func(*output, api.Status) error) error {
	ctx, cancel := context.WithTimeout(req.r.Context(), statusTimeout)
	defer cancel()
	err := req.sendWhole(ctx, s.budget.status, contentType, func(out *output) error {
		status, err := s.Node.Status(ctx)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		return encode(out, req.visibleStatus(status))
	})
	if err != nil && ctx.Err() != nil {
		return fail(http.StatusServiceUnavailable, api.CodeInternal,
			"the agent did not tell its status within %v; it is overloaded or stuck, see its log", statusTimeout)
	}
	return err
}

func (s *Server) status(_ context.Context, req *request) (any, error) {
	return nil, s.sendStatus(req, jsonType, func(out *output, status api.Status) error { return out.line(status) })
}

func (s *Server) members(_ context.Context, req *request) (any, error) {
	return nil, s.sendStatus(req, jsonType, func(out *output, status api.Status) error {
		return out.line(api.Members{Members: status.Members})
	})
}

// healthz reports whether the agent is alive: the main loop answers. It does not check the cluster.
func (s *Server) healthz(_ context.Context, req *request) (any, error) {
	return nil, s.sendStatus(req, jsonType, func(out *output, _ api.Status) error { return out.line(api.Health{Status: "ok"}) })
}

// readyz reports whether the device can serve calls that need the cluster.
func (s *Server) readyz(_ context.Context, req *request) (any, error) {
	return nil, s.sendStatus(req, jsonType, func(out *output, status api.Status) error {
		if err := whyNotReady(status); err != nil {
			return err
		}
		return out.line(api.Health{Status: "ok"})
	})
}

func whyNotReady(status api.Status) error {
	switch {
	case status.Cluster.ID == "":
		return raft.ErrNotFounded
	case status.Node.State == "removed":
		return raft.ErrRemoved
	case status.Node.State != "member":
		return fail(http.StatusServiceUnavailable, api.CodeNoLeader, "this device's state is %s; see edgeraft status", status.Node.State)
	case status.Cluster.Leader == "":
		return fail(http.StatusServiceUnavailable, api.CodeNoLeader, "%v; see edgeraft status", raft.ErrNoLeader).retryAfter(retryNoLeaderMS)
	case status.Node.Behind:
		return fail(http.StatusServiceUnavailable, api.CodeNoLeader, "this device is behind its leader, and catches up; see edgeraft status").retryAfter(retryNoLeaderMS)
	}
	return nil
}
