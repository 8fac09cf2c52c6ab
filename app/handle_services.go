package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
	"github.com/edgeraft/edgeraft/raft"
)

// done is the answer of a change without a result.
type done struct{}

func relayBody(*Server) int  { return api.MaxRelayBytes }
func reportBody(*Server) int { return 4 * maxSmallBody }

// untilStop returns a context for a call that waits. It also ends when the agent stops.
func (s *Server) untilStop(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	unregister := context.AfterFunc(s.stopping, cancel)
	return ctx, func() {
		unregister()
		cancel()
	}
}

// awaitLocks waits until the state of the locks fulfils a condition, or the call ends.
func (s *Server) awaitLocks(ctx context.Context, fulfilled func() bool) {
	for {
		// The channel is fetched before the check, so that no change between the two is missed.
		changed := s.Locks.State().Changed()
		if fulfilled() {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		case <-s.stopping.Done():
			return
		}
	}
}

func (s *Server) getService(ctx context.Context, req *request) (any, error) {
	if err := lock.CheckName(req.name); err != nil {
		return nil, err
	}
	ctx, cancel := s.untilStop(ctx)
	defer cancel()
	// An agent that has just started would answer with an old definition, or with none.
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	var order api.ServiceOrder
	s.awaitLocks(ctx, func() bool {
		order = s.Services.Catalog.Order(req.name)
		return order.Tag != req.query["after"]
	})
	if order.Spec != nil && !req.fromRoot() {
		order.Spec = new(order.Spec.Public())
	}
	return order, nil
}

func (s *Server) defineService(ctx context.Context, req *request, spec api.ServiceSpec) (any, error) {
	if spec.Name != req.name {
		return nil, badRequest("the path names the service %q, and the body %q", req.name, spec.Name)
	}
	return done{}, s.Services.Catalog.Define(ctx, spec)
}

func (s *Server) deleteService(ctx context.Context, req *request) (any, error) {
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	return done{}, s.Services.Catalog.Delete(ctx, req.name)
}

func (s *Server) drain(ctx context.Context, req *request) (any, error) {
	id, err := nodeID(req.name)
	if err != nil {
		return nil, err
	}
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	return done{}, s.Services.Catalog.Drain(ctx, id, req.r.Method == http.MethodPut)
}

func (s *Server) announceShutdown(ctx context.Context, _ *request) (any, error) {
	if s.Services.Shutdowns == nil {
		return done{}, nil
	}
	ctx, cancel := s.untilStop(ctx)
	defer cancel()
	return done{}, s.Services.Shutdowns.Announce(ctx)
}

// barred returns the reason why no program of this device may acquire a lock now, or nil.
func (s *Server) barred(name string) error {
	if s.Services == nil {
		return nil
	}
	switch order := s.Services.Catalog.Order(name); {
	case order.Drained:
		return fmt.Errorf("lock %s: %w: this device is drained", name, lock.ErrNotFree)
	case order.Spec != nil && order.Spec.Stopped:
		return fmt.Errorf("lock %s: %w: the service is stopped", name, lock.ErrNotFree)
	}
	return nil
}

// awaitUnbarred makes a barred caller wait as if the lock were held. It returns the refusal even if the bar has ended
// meanwhile, so that the caller asks again.
func (s *Server) awaitUnbarred(ctx context.Context, name string, wait time.Duration) error {
	err := s.barred(name)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		s.awaitLocks(ctx, func() bool { return s.barred(name) == nil })
	}
	return err
}

func (s *Server) pinLock(ctx context.Context, req *request) (any, error) {
	held, err := req.held()
	if err != nil {
		return nil, err
	}
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	l, err := s.Locks.Pin(ctx, held)
	return s.showLock(l), err
}

func (s *Server) unpinLock(ctx context.Context, req *request) (any, error) {
	pin, _ := req.uint("pin")
	if req.invalid != nil {
		return nil, req.invalid
	}
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	err := s.Locks.Unpin(ctx, req.name, raft.Index(pin), req.query["force"] == "true")
	return s.showLock(s.Locks.State().Lock(req.name)), err
}

// reportProgram stores the report of a wrapper, and holds the call until the lock changes. So the wrapper hears of a
// move at once, and the agent notices when the wrapper dies.
func (s *Server) reportProgram(ctx context.Context, req *request, report api.ProgramReport) (any, error) {
	wrapper, _ := req.uint("wrapper")
	seq, _ := req.uint("seq")
	if err := errors.Join(req.invalid, lock.CheckName(req.name)); err != nil {
		return nil, err
	}
	ended, err := s.Services.Programs.Report(req.name, wrapper, seq, req.permittedReport(report))
	if err != nil {
		return nil, err
	}
	defer ended()
	state := s.Locks.State()
	before := state.Lock(req.name)
	s.awaitLocks(ctx, func() bool {
		l := state.Lock(req.name)
		mustMove := report.State == api.ServiceRunning && uint64(l.Token) == report.Token && s.showLock(l).Successor != ""
		return l != before || mustMove
	})
	return s.showLock(state.Lock(req.name)), nil
}

func (s *Server) callProgram(ctx context.Context, req *request) (any, error) {
	to, err := nodeID(req.query["to"])
	if err = errors.Join(err, lock.CheckName(req.name), lock.CheckName(req.query["topic"])); err != nil {
		return nil, err
	}
	ctx, cancel := s.untilStop(ctx)
	defer cancel()
	answer, err := s.Services.Relay.Call(ctx, to, req.name, req.query["topic"], req.body)
	bulk.Put(req.body)
	if err != nil {
		return nil, fail(http.StatusBadGateway, api.CodeNoAnswer, "%v", err)
	}
	return nil, req.sendReady(http.StatusOK, bytesType, answer)
}

func (s *Server) serveProgram(ctx context.Context, req *request) (any, error) {
	ctx, cancel := s.untilStop(ctx)
	defer cancel()
	call, from, body, err := s.Services.Relay.Next(ctx, req.name, req.query["topic"])
	if err != nil {
		req.w.WriteHeader(http.StatusNoContent)
		return nil, nil
	}
	req.w.Header().Set(api.HeaderCall, strconv.FormatUint(call, 10))
	req.w.Header().Set(api.HeaderFrom, string(from))
	defer bulk.Put(body)
	return nil, req.sendReady(http.StatusOK, bytesType, body)
}

// streamArrivals sends a line with the topic of each call that waits for serveProgram.
func (s *Server) streamArrivals(ctx context.Context, req *request) (any, error) {
	relay, able := s.Services.Relay.(Arrivals)
	if !able {
		return nil, fail(http.StatusNotFound, api.CodeNotFound, "this agent does not announce calls")
	}
	ctx, cancel := s.untilStop(ctx)
	defer cancel()
	req.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	// Arrivals fails only if the caller has disconnected.
	_ = relay.Arrivals(ctx, req.name, func(topics []string) error {
		for _, topic := range topics {
			if err := req.write([]byte(topic + "\n")); err != nil {
				return err
			}
		}
		return req.control.Flush()
	})
	return nil, nil
}

func (s *Server) answerProgram(_ context.Context, req *request) (any, error) {
	call, _ := req.uint("call")
	if req.invalid != nil {
		return nil, req.invalid
	}
	s.Services.Relay.Answer(req.name, call, req.body, req.query["failed"] == "true")
	return done{}, nil
}
