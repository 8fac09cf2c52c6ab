package app

import (
	"context"
	"encoding/json"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/queue"
)

// programNode is a Node that may have the state machine of a Go program.
type programNode interface {
	// EncodeCommand returns the stored form of a command of POST /v1/propose.
	EncodeCommand(command []byte) []byte
	// PrepareProgram waits until the state machine can take a command or a backup.
	PrepareProgram(ctx context.Context) error
}

func (s *Server) propose(ctx context.Context, req *request) (any, error) {
	return s.proposeCommand(ctx, req, req.body)
}

func (s *Server) proposeCommand(ctx context.Context, req *request, command []byte) (any, error) {
	encode := kv.Command
	if node, ok := s.Node.(programNode); ok {
		if err := node.PrepareProgram(ctx); err != nil {
			return nil, err
		}
		encode = node.EncodeCommand
	}
	applied, err := s.commitCommands(ctx, req, encode(command))
	if err != nil {
		return nil, err
	}
	answer := appliedAt(req, applied)
	answer.ResultBytes = applied.Data
	answer.ResultNotKept = applied.DataLost
	if json.Valid(applied.Data) && utf8.Valid(applied.Data) { // json.Valid allows any bytes in a string
		answer.Result = applied.Data
	}
	// A long result is encoded within the memory budget.
	if len(applied.Data) > maxShortPart {
		return lazy(func() (any, error) { return answer, nil }), nil
	}
	return answer, nil
}

// commitCommands commits an encoded command or batch. Only the App of a program has results. In any other agent, a result
// is the refusal of the subscriptions.
func (s *Server) commitCommands(ctx context.Context, req *request, encoded []byte) (envelope.Result, error) {
	applied, err := s.cluster.submit(ctx, req, encoded)
	if err != nil || len(applied.Data) == 0 || hasOwnApp(s.Node) {
		return applied, err
	}
	refusal := commandRefusal(queue.ParseResult(applied.Data))
	if req.key != "" && (req.since == 0 || applied.Repeated) {
		refusal.Message += "; then try again with another " + api.HeaderKey
	}
	return envelope.Result{}, refusal
}

// appNode is a Node whose commands may go to the App of a Go program, and not to the queues.
type appNode interface{ HasOwnApp() bool }

func hasOwnApp(n Node) bool {
	node, ok := n.(appNode)
	return ok && node.HasOwnApp()
}
