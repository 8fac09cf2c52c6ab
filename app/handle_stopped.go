package app

import (
	"context"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/object"
)

// stoppedPrefix is followed by the ID of a device. The value of that key tells why the program of the object
// has stopped there.
func stoppedPrefix(name string) string { return kv.HiddenPrefix + "stopped/" + name + "/" }

// DescribeObject is ShowObject with the programs that have stopped, which keys knows.
func DescribeObject(cluster string, o object.Object, keys *kv.Store) api.Object {
	shown := ShowObject(cluster, o)
	prefix := stoppedPrefix(o.Name)
	for _, item := range keys.List(kv.ListQuery{Prefix: prefix}).Items {
		shown.Stopped = append(shown.Stopped, api.StoppedProgram{Device: strings.TrimPrefix(item.Key, prefix), Reason: string(item.Value)})
	}
	return shown
}

// reportStopped writes only news, so that a program that systemd keeps restarting spares the cards.
func (s *Server) reportStopped(ctx context.Context, req *request) (any, error) {
	if len(req.body) == 0 {
		return nil, badRequest("give the reason why the program has stopped as the body")
	}
	if _, err := s.findObject(ctx, req.name, anyAge); err != nil {
		return nil, err
	}
	key := stoppedPrefix(req.name) + string(s.Objects.Self)
	if known, _, _ := s.Store.Get(key); string(known) == string(req.body) {
		return s.showObject(ctx, req.name)
	}
	command, err := kv.Put(key, req.body, nil)
	if err != nil {
		return nil, fmt.Errorf("encode the report: %w", err)
	}
	if _, _, err := s.commit(ctx, req, command); err != nil {
		return nil, err
	}
	return s.showObject(ctx, req.name)
}

func (s *Server) clearStopped(ctx context.Context, req *request) (any, error) {
	prefix := stoppedPrefix(req.name)
	if !req.flag("all") {
		prefix += string(s.Objects.Self)
	}
	if req.invalid != nil {
		return nil, req.invalid
	}
	if err := s.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	if err := s.deleteKeys(ctx, prefix); err != nil {
		return nil, err
	}
	return s.showObject(ctx, req.name)
}

func (s *Server) deleteKeys(ctx context.Context, prefix string) error {
	for _, item := range s.Store.List(kv.ListQuery{Prefix: prefix}).Items {
		command, err := kv.Delete(item.Key, nil)
		if err != nil {
			return fmt.Errorf("encode the deletion of %s: %w", item.Key, err)
		}
		if _, err := s.submitOwn(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
