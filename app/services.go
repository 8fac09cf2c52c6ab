package app

import (
	"context"
	"errors"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// Services has the optional parts of a Server that supervised services need.
type Services struct {
	Catalog  Catalog
	Programs Programs
	Relay    Relay
	// Shutdowns may be nil.
	Shutdowns Shutdowns
}

// Catalog has the definitions of services, and the drained devices.
type Catalog interface {
	// Order returns what this device has applied about a service.
	Order(name string) api.ServiceOrder
	Define(ctx context.Context, spec api.ServiceSpec) error
	Delete(ctx context.Context, name string) error
	Drain(ctx context.Context, device raft.NodeID, drained bool) error
	ChangeData(ctx context.Context, held lock.Held, next lock.Data) error
	// Supervised reports whether only root may use this lock on this device.
	Supervised(name string) bool
}

// Programs keeps the reports of this device's wrappers. A wrapper is a process that runs a program under a lock, such
// as the supervisor of a service.
type Programs interface {
	// Report stores a report. The caller calls done when the wrapper's call has ended.
	Report(name string, wrapper, seq uint64, report api.ProgramReport) (done func(), err error)
}

// Relay carries calls to the wrappers of a lock on any member.
type Relay interface {
	// Call must not use request after it has returned.
	Call(ctx context.Context, to raft.NodeID, name, topic string, request []byte) ([]byte, error)
	// Next waits for a call to this device. It fails only when ctx ends. The caller owns the request.
	Next(ctx context.Context, name, topic string) (call uint64, from raft.NodeID, request []byte, err error)
	Answer(name string, call uint64, answer []byte, failed bool)
}

// Arrivals is a Relay that can announce calls to a wrapper, so that the wrapper need not wait in one Next for each
// topic.
type Arrivals interface {
	// Arrivals calls tell at once, and again whenever calls wait for a Next. tell gets the topics of those calls.
	// Arrivals returns when ctx ends, or with the error of tell.
	Arrivals(ctx context.Context, name string, tell func(topics []string) error) error
}

// Shutdowns lets the services stop in order before a shutdown ends the quorum.
type Shutdowns interface {
	// Announce tells the cluster that this device shuts down, and returns when no service needs its vote.
	Announce(ctx context.Context) error
}

// Errors of a Catalog.
var (
	ErrUpgradeNeeded = errors.New("not all devices are known to support this")
	ErrBadService    = errors.New("invalid service")
)

// withServices returns a handler that needs Config.Services.
func withServices(serve handler) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		if s.Services == nil {
			return nil, fail(http.StatusNotFound, api.CodeNotFound, "this agent has no services")
		}
		return serve(s, ctx, req)
	}
}

// forRoot returns a handler that refuses all callers except root.
func forRoot(serve handler) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		if !req.fromRoot() {
			return nil, fail(http.StatusForbidden, api.CodeForbidden, "only root may control services; use sudo")
		}
		return serve(s, ctx, req)
	}
}

// guarded returns a handler that lets only root use the lock of a supervised service. All callers may use other locks.
func guarded(serve handler) handler {
	return func(s *Server, ctx context.Context, req *request) (any, error) {
		if s.Services != nil && s.Services.Catalog.Supervised(req.name) {
			return forRoot(serve)(s, ctx, req)
		}
		return serve(s, ctx, req)
	}
}
