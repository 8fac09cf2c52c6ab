package app

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"slices"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// right returns the refusal of a request at a limited socket, or nil. It runs just before the handler, and
// never for the main socket.
type right func(s *Server, ctx context.Context, req *request) error

// restrict returns the endpoint as the socket of the request offers it.
func (req *request) restrict(e endpoint) (endpoint, error) {
	if req.grant() == nil {
		return e, nil
	}
	if e.right == nil {
		return endpoint{}, req.neverGranted(req.r.Method + " " + req.r.URL.EscapedPath())
	}
	restricted := e
	restricted.serve = func(s *Server, ctx context.Context, req *request) (any, error) {
		if err := e.right(s, ctx, req); err != nil {
			return nil, err
		}
		return e.serve(s, ctx, req)
	}
	return restricted, nil
}

// anyGrant allows a call to every grant. It suits calls that reveal nothing, and handlers that apply the grant
// themselves.
func anyGrant(*Server, context.Context, *request) error { return nil }

// named returns a right that requires r on the key or name in the path.
func named(r access.Right) right {
	return func(_ *Server, _ context.Context, req *request) error { return req.may(r, req.name) }
}

// toChangeKey requires the right to write a key. With if_index it also requires the right to read, as the comparison of
// a transaction does.
func toChangeKey(_ *Server, _ context.Context, req *request) error {
	if err := req.may(access.Write, req.name); err != nil {
		return err
	}
	if _, compares := req.query["if_index"]; compares {
		return req.may(access.Read, req.name)
	}
	return nil
}

func toPropose(_ *Server, _ context.Context, req *request) error {
	if !req.grant().Propose {
		return req.notGranted("--propose")
	}
	return nil
}

// toWatch refuses a watch of commands if the grant may not see commands, because such a watch would stay empty.
func toWatch(s *Server, ctx context.Context, req *request) error {
	if req.query["commands"] == "true" {
		return toPropose(s, ctx, req)
	}
	return nil
}

// toHold requires the right on a lock. It allows a session to any grant with queues or keys to write. Sessions need no
// right by name, because no answer reveals the name of another program's session.
func toHold(s *Server, ctx context.Context, req *request) error {
	if !lock.IsSession(req.name) {
		return toUseLock(s, ctx, req)
	}
	if grant := req.grant(); len(grant.Queues)+len(grant.Write) == 0 {
		return req.notGranted("--queue NAME   (for presence: --write KEY)")
	}
	return nil
}

func toUseLock(s *Server, ctx context.Context, req *request) error {
	if req.query["address"] != "" || req.query["data"] != "" {
		return req.neverGranted("a lock with a virtual IP or with data")
	}
	return s.mayUseLock(ctx, req, req.name)
}

// allows reports whether the request has a right on a key or a name. The main socket has all rights.
func (req *request) allows(r access.Right, subject string) bool {
	grant := req.grant()
	return grant == nil || grant.Allows(r, subject)
}

// may returns the refusal of a request that lacks a right on a key or a name, or nil. For a lock, use mayUseLock.
func (req *request) may(r access.Right, subject string) error {
	switch {
	case req.allows(r, subject):
		return nil
	case r.OnKeys() && access.Reserved(subject):
		return req.neverGranted("edgeraft's own keys")
	}
	// The key looks like a pattern, so the advice can only suggest a prefix of it.
	if r.OnKeys() && access.CheckPrefix(subject) != nil {
		subject = "PREFIX"
	}
	return req.notGranted("--" + string(r) + " " + format.Word(subject))
}

// mayUseLock returns the refusal of a request that may not use a lock, or nil. No grant covers the lock of a service.
func (s *Server) mayUseLock(ctx context.Context, req *request, name string) error {
	if req.grant() != nil && s.Services != nil {
		// An agent that has just started knows no service yet.
		if err := s.cluster.awaitReplay(ctx); err != nil {
			return err
		}
		if s.Services.Catalog.Order(name).Spec != nil {
			return req.neverGranted("the lock of the service " + name)
		}
	}
	return req.may(access.Lock, name)
}

// mayTransact checks the rights for a transaction. It checks both branches, because only the log decides which branch
// applies.
func (req *request) mayTransact(txn kv.Transaction) error {
	for _, c := range txn.Compare {
		if err := req.may(access.Read, c.Key); err != nil {
			return err
		}
	}
	for _, op := range slices.Concat(txn.Then, txn.Else) {
		if err := req.may(access.Write, op.Key); err != nil {
			return err
		}
	}
	return nil
}

func (req *request) notGranted(option string) error {
	return fail(http.StatusForbidden, api.CodeForbidden,
		"the grant %s does not allow this call; to allow it, type: sudo edgeraft access add %[1]s %s", req.grant().Name, option)
}

func (req *request) neverGranted(what string) error {
	return fail(http.StatusForbidden, api.CodeForbidden,
		"this socket is limited to the grant %s, and no grant covers %s; use the main socket, as `sudo edgeraft` does", req.grant().Name, what)
}

// scopedKey returns the stored form of an idempotency key. A grant of the same name gets the same form on every device.
// The form is a hash, so that the grant's name takes none of the key's length.
func (req *request) scopedKey(key string) string {
	grant := req.grant()
	if grant == nil {
		return key
	}
	sum := sha256.Sum256([]byte(grant.Name + "\x00" + key))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}
