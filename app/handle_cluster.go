package app

import (
	"context"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// maxOpen is the longest time for which the cluster may admit new devices: enough for a spare that goes by post.
const maxOpen = 30 * 24 * time.Hour

// probe tests the network path to each other member.
func (s *Server) probe(ctx context.Context, _ *request) (any, error) {
	probes, err := s.Node.Probe(ctx)
	return api.Probes{Members: probes}, err
}

func (s *Server) addMember(ctx context.Context, req *request, body api.MemberRequest) (any, error) {
	if len(body.Name) > raft.MaxNameLen || !utf8.ValidString(body.Name) {
		return nil, badRequest("the name may have %d bytes of UTF-8", raft.MaxNameLen)
	}
	return s.changeMember(ctx, req, body.ID, raft.Change{Kind: raft.AddLearner, Name: body.Name})
}

func (s *Server) renameMember(ctx context.Context, req *request, body api.RenameRequest) (any, error) {
	return s.changeMember(ctx, req, req.name, raft.Change{Kind: raft.Rename, Name: body.Name})
}

func (s *Server) removeMember(ctx context.Context, req *request) (any, error) {
	return s.changeMember(ctx, req, req.name, raft.Change{Kind: raft.Remove})
}

func (s *Server) promoteMember(ctx context.Context, req *request) (any, error) {
	return s.changeMember(ctx, req, req.name, raft.Change{Kind: raft.Promote})
}

func (s *Server) demoteMember(ctx context.Context, req *request) (any, error) {
	return s.changeMember(ctx, req, req.name, raft.Change{Kind: raft.Demote})
}

func (s *Server) changeMember(ctx context.Context, req *request, id string, change raft.Change) (any, error) {
	var err error
	if change.ID, err = nodeID(id); err != nil {
		return nil, err
	}
	return api.MemberChanged{ID: id}, s.unlessRepeated(ctx, req, change, s.Node.ChangeMember(ctx, change))
}

// shutOut removes a stolen member.
func (s *Server) shutOut(ctx context.Context, req *request) (any, error) {
	id, err := nodeID(req.name)
	if err != nil {
		return nil, err
	}
	return api.MemberChanged{ID: req.name}, s.Node.ShutOut(ctx, id)
}

// transfer hands leadership to the member that the path names, or to a voter that the leader chooses.
func (s *Server) transfer(ctx context.Context, req *request) (any, error) {
	var to raft.NodeID
	if req.name != "" {
		var err error
		if to, err = nodeID(req.name); err != nil {
			return nil, err
		}
	}
	leader, err := s.Node.Transfer(ctx, to)
	return api.MemberChanged{ID: string(leader)}, err
}

func (s *Server) found(ctx context.Context, req *request) (any, error) {
	if req.key != "" {
		return s.foundOnce(ctx, req)
	}
	return s.initNode(ctx, req)
}

// cautiousFounder is a Node whose Init refuses on a device that was told to join a cluster.
type cautiousFounder interface {
	InitAnyway(ctx context.Context) (api.Setup, error)
}

func (s *Server) initNode(ctx context.Context, req *request) (api.Setup, error) {
	anyway := req.flag("anyway")
	if req.invalid != nil {
		return api.Setup{}, req.invalid
	}
	if founder, ok := s.Node.(cautiousFounder); ok && anyway {
		return founder.InitAnyway(ctx)
	}
	return s.Node.Init(ctx)
}

func (s *Server) join(ctx context.Context, _ *request, body api.JoinRequest) (any, error) {
	body.Key = strings.TrimSpace(body.Key) // a key from a file ends with a newline
	if body.Key == "" && body.LeaveCluster == "" {
		return nil, badRequest("the invitation is empty; give the text that edgeraft invite prints on a member")
	}
	return s.Node.Join(ctx, body)
}

func (s *Server) invite(ctx context.Context, _ *request, body api.InvitationRequest) (any, error) {
	if body.OpenMS < 0 || body.OpenMS > maxOpen.Milliseconds() {
		return nil, badRequest("devices may join for 30 days at most: open_ms is %d; give 0 to %d", body.OpenMS, maxOpen.Milliseconds())
	}
	body.Use = strings.TrimSpace(body.Use)
	if body.Replace && body.Use != "" {
		return nil, badRequest("give either use or replace")
	}
	return s.Node.Invite(ctx, body)
}

// recoverCluster sends its answer before the device serves again in the new cluster.
func (s *Server) recoverCluster(ctx context.Context, _ *request, body api.RecoverRequest) (any, error) {
	return s.Node.Recover(ctx, body)
}

// nodeID checks a member's ID from a caller.
func nodeID(text string) (raft.NodeID, error) {
	id := raft.NodeID(text)
	if !id.Valid() {
		return "", badRequest("%q is not a device's ID, which has %d characters of a-z and 2-7; see edgeraft members list", text, raft.NodeIDLen)
	}
	return id, nil
}

// historyNode is a Node that keeps a history.
type historyNode interface {
	History() api.History
}

func (s *Server) pastWeek(context.Context, *request) (any, error) {
	node, ok := s.Node.(historyNode)
	if !ok {
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "this agent keeps no history")
	}
	return lazy(func() (any, error) { return node.History(), nil }), nil
}
