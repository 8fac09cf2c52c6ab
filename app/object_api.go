package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// Objects has the parts for the calls on replicated objects.
type Objects struct {
	State *object.App
	Self  raft.NodeID
	// Prepare returns nil once all members can apply the commands of package object.
	Prepare func(ctx context.Context) error
}

// ShowObject describes an object of the cluster with this ID.
func ShowObject(cluster string, o object.Object) api.Object {
	shown := api.Object{
		Name: o.Name, Lineage: object.Lineage(cluster, o.Born), Number: o.Number(), Version: o.Version, Encoding: o.Encoding,
		Checkpoint: o.Checkpoint.Number, CheckpointBytes: len(o.Checkpoint.Data), CommandBytes: o.Backlog, LimitBytes: o.BacklogLimit(),
	}
	for _, d := range o.Differences {
		shown.Differing = append(shown.Differing, string(d.Device))
	}
	return shown
}

// onObject checks the name before it calls serve.
func onObject(serve handler) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		if s.Objects == nil {
			return nil, fail(http.StatusNotFound, api.CodeNotFound, "this agent has no replicated objects")
		}
		if lock.CheckName(req.name) != nil {
			return nil, badRequest("the name %.80q must have 1 to %d letters, digits, or one of _ . @ -, and not begin with . @ or -", req.name, object.MaxNameBytes)
		}
		return serve(s, ctx, req)
	}
}

func (s *Server) listObjects(ctx context.Context, req *request) (any, error) {
	if err := s.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	cluster, err := s.cluster.id(ctx)
	return lazy(func() (any, error) { return s.visibleObjects(req, cluster), nil }), err
}

func (s *Server) visibleObjects(req *request, cluster string) api.Objects {
	answer := api.Objects{Objects: []api.Object{}}
	if s.Objects != nil {
		for _, o := range s.Objects.State.List() {
			if req.allows(access.Object, o.Name) {
				answer.Objects = append(answer.Objects, DescribeObject(cluster, o, s.Store))
			}
		}
	}
	return answer
}

func (s *Server) getObject(ctx context.Context, req *request) (any, error) {
	if err := s.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	return s.showObject(ctx, req.name)
}

func (s *Server) showObject(ctx context.Context, name string) (any, error) {
	cluster, err := s.cluster.id(ctx)
	return lazy(func() (any, error) {
		o, ok, _ := s.Objects.State.Get(name)
		if !ok {
			return nil, s.objectRefusal(name, object.Absent)
		}
		return DescribeObject(cluster, o, s.Store), nil
	}), err
}

// version reads the version of a program's code. It is 0 if the parameter is missing.
func (req *request) version() int {
	n, given := req.uint("version")
	if given && (n == 0 || n > object.MaxVersion) {
		req.refuseValue(badRequest("version=%d: give 1 to %d", n, object.MaxVersion))
	}
	return int(n)
}

// openObject writes only if that changes something, so that the start of a program spares the cards.
func (s *Server) openObject(ctx context.Context, req *request) (any, error) {
	version := max(req.version(), 1)
	encoding := req.text("encoding")
	if req.invalid != nil {
		return nil, req.invalid
	}
	if len(encoding) > object.MaxNameBytes {
		return nil, badRequest("encoding has %d bytes; give at most %d", len(encoding), object.MaxNameBytes)
	}
	if err := s.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	s.storeHeld(ctx, req.name) // the program may have other code than the one that has just ended
	switch o, _, _ := s.Objects.State.Get(req.name); {
	case !o.Admits(encoding):
		return nil, s.objectRefusal(req.name, object.WrongEncoding)
	case o.Version > version:
		return nil, s.objectRefusal(req.name, object.WrongVersion)
	case o.Version < version || o.Differs(s.Objects.Self):
		if err := s.Objects.Prepare(ctx); err != nil {
			return nil, err
		}
		if err := s.commitOpen(ctx, req, object.OpenAs(req.name, encoding, version, s.Objects.Self)); err != nil {
			return nil, err
		}
	}
	return s.showObject(ctx, req.name)
}

// commitOpen commits a command that may create the object.
func (s *Server) commitOpen(ctx context.Context, req *request, command []byte) error {
	name := req.name
	grant := req.grant()
	n := need{gate: &s.cluster.shares.objects, user: req.user(), cost: 1, grows: true}
	n.room = func() (free, held int) {
		all := s.Objects.State.List()
		granted := only(all, func(o object.Object) bool { return grant != nil && grant.Allows(access.Object, o.Name) })
		return s.Objects.State.Limit() - len(all), len(granted)
	}
	n.exists = func() bool {
		_, exists, _ := s.Objects.State.Get(name)
		return exists
	}
	err := s.cluster.admit(ctx, n, func() error {
		_, _, err := s.changeObject(ctx, name, command, s.submitterFor(req))
		return err
	})
	if errors.Is(err, fair.ErrNoRoom) {
		return s.objectRefusal(name, object.TooMany)
	}
	return err
}

func (s *Server) appendToObject(ctx context.Context, req *request) (any, error) {
	command := object.Append(req.name, req.version(), req.body)
	if req.invalid != nil {
		return nil, req.invalid
	}
	return s.changeExisting(ctx, req, command)
}

func (s *Server) deleteObject(ctx context.Context, req *request) (any, error) {
	deleted, err := s.changeExisting(ctx, req, object.Delete(req.name))
	if err != nil {
		return nil, err
	}
	for _, prefix := range []string{stoppedPrefix(req.name), unsurePrefix(req.name), writersPrefix(req.name)} {
		if err := s.deleteKeys(ctx, prefix); err != nil {
			return nil, err
		}
	}
	return map[string]uint64{"index": deleted.Index}, nil
}

// changeExisting proposes nothing without the object, because members may then lack the level.
func (s *Server) changeExisting(ctx context.Context, req *request, command []byte) (api.Appended, error) {
	if _, err := s.findObject(ctx, req.name, anyAge); err != nil {
		return api.Appended{}, err
	}
	cluster, err := s.cluster.id(ctx)
	if err != nil {
		return api.Appended{}, err
	}
	r, index, err := s.changeObject(ctx, req.name, command, s.submitterFor(req))
	return api.Appended{Position: api.Position{Lineage: object.Lineage(cluster, r.Born), Number: r.Number}, Index: index}, err
}

func anyAge(object.Object) bool { return true }

// findObject returns an object. It asks the leader first if this device has none that is recent enough.
func (s *Server) findObject(ctx context.Context, name string, recent func(object.Object) bool) (object.Object, error) {
	if o, ok, _ := s.Objects.State.Get(name); ok && recent(o) {
		return o, nil
	}
	if err := s.Node.Barrier(ctx); err != nil {
		return object.Object{}, readFailure(err)
	}
	o, ok, _ := s.Objects.State.Get(name)
	if !ok {
		return o, s.objectRefusal(name, object.Absent)
	}
	return o, nil
}

// submitter commits a command.
type submitter func(ctx context.Context, command []byte) (envelope.Result, error)

// submitterFor returns the submitter of the commands that a request asks for.
func (s *Server) submitterFor(req *request) submitter {
	return func(ctx context.Context, command []byte) (envelope.Result, error) {
		applied, err := s.cluster.submit(ctx, req, command)
		if err == nil {
			appliedAt(req, applied)
		}
		return applied, err
	}
}

// changeObject commits a command, and returns its result and its index. A refusal is an error.
func (s *Server) changeObject(ctx context.Context, name string, command []byte, submit submitter) (object.Result, uint64, error) {
	// The pieces of one checkpoint can fill a small log until the next snapshot.
	logFull := func(err error) bool { return errors.Is(err, raft.ErrLogFull) }
	applied, err := repeat(ctx, logFull, func() (envelope.Result, error) { return submit(ctx, command) })
	if err != nil {
		return object.Result{}, 0, err
	}
	r, err := object.ParseResult(applied.Data)
	if err != nil {
		return r, 0, err
	}
	return r, uint64(applied.Index), s.objectRefusal(name, r.Outcome)
}

// objectRefusal returns the error for an outcome, or nil if it is no refusal.
func (s *Server) objectRefusal(name string, outcome object.Outcome) error {
	switch outcome {
	case object.Absent:
		return fail(http.StatusNotFound, api.CodeNotFound, "there is no object %q: it was never opened, or a delete or a restore has removed it", name)
	case object.WrongVersion:
		o, _, _ := s.Objects.State.Get(name)
		return fail(http.StatusConflict, api.CodeWrongVersion, "version %d of the object %q is in force; nothing was changed; run a program that has this version", o.Version, name)
	case object.WrongEncoding:
		o, _, _ := s.Objects.State.Get(name)
		return fail(http.StatusConflict, api.CodeConflict, "the object %q belongs to another program, with the encoding %q; nothing was changed; choose another name", name, o.Encoding)
	case object.TooMany:
		return fail(http.StatusInsufficientStorage, api.CodeStateFull,
			"there are %d of %d objects, and %v; remove one: edgeraft objects delete NAME", len(s.Objects.State.List()), s.Objects.State.Limit(), fair.ErrNoRoom)
	case object.StateFull:
		return fail(http.StatusInsufficientStorage, api.CodeStateFull, "keys and objects would exceed their limit of %d bytes; nothing was changed; delete something first", kv.MaxStateBytes)
	case object.BacklogFull:
		return fail(http.StatusInsufficientStorage, api.CodeCheckpointNeeded,
			"the commands of the object %q are at their limit, because no program has stored a checkpoint; nothing was changed or dropped; start its program, and read its log", name)
	case object.Differs:
		return fail(http.StatusConflict, api.CodeStateDiffers,
			"another program had another state of the object %q after the same commands; follow the object anew, which begins with that state", name)
	case object.Malformed:
		return fmt.Errorf("this device could not apply its own command on the object %q", name)
	}
	return nil
}
