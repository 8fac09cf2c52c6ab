package app

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// maxEvents is the number of events that are kept for slow readers. When a device fails, each service
// has up to three at once.
const maxEvents = 1024

// Events holds the newest changes of role and membership for callers of /v1/events. All methods may
// be called from any goroutine.
type Events struct {
	backlog[*api.ClusterEvent]                  // each event counts as one byte
	state                      api.ClusterEvent // the present role, term and leader
}

// NewEvents returns the Events of a device that knows no leader yet.
func NewEvents() *Events {
	e := &Events{backlog: backlog[*api.ClusterEvent]{limit: maxEvents}}
	e.restart(1)
	e.Publish(api.ClusterEvent{Role: raft.Follower.String()})
	return e
}

// Publish stores the next events and the state after them. It never blocks.
func (e *Events) Publish(state api.ClusterEvent, events ...api.ClusterEvent) {
	e.mu.Lock()
	defer e.mu.Unlock()
	at := time.Now().UTC().Format(time.RFC3339Nano)
	for _, event := range events {
		event.Seq, event.Time = e.next, at
		e.add(change[*api.ClusterEvent]{event.Seq, 1, &event})
	}
	e.state = state
	e.state.Kind, e.state.Seq, e.state.Time = api.EventState, e.next-1, at
}

// now returns the present state.
func (e *Events) now() api.ClusterEvent {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state
}

// events streams changes of role and membership. The stream begins with the present state, so a
// caller that needs only the state needs no other call.
func (s *Server) events(_ context.Context, req *request) (any, error) {
	w := &watcher{req: req, applied: s.History.newest()}
	from, given := req.streamStart()
	switch {
	case req.invalid != nil:
		return nil, req.invalid
	case given && from == 0:
		return nil, badRequest("from=0: the first event is 1; leave from out to begin with the present state")
	}
	w.next = from
	return nil, w.serve(func(ctx context.Context) error { return w.sendEvents(ctx, s.Events) })
}

func (w *watcher) sendEvents(ctx context.Context, events *Events) error {
	// A caller that is ahead has its position from before a restart of the agent.
	if state := events.now(); w.next == 0 || w.next > state.Seq+1 {
		w.next = state.Seq + 1
		if err := w.sendEvent(&state); err != nil {
			return err
		}
	}
	for {
		if err := w.awaitSlowReader(ctx); err != nil {
			return err
		}
		b, err := events.read(w.next)
		if err != nil {
			return err
		}
		w.next = b.next
		if err := w.sendHeader(); err != nil {
			return err
		}
		for _, e := range b.changes {
			if err := w.sendEvent(e); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-b.changed:
		}
	}
}

// sendEvent counts each event as long, because it may have a service or all members.
func (w *watcher) sendEvent(e *api.ClusterEvent) error {
	return w.send(partBytes, func(out *output) error { return w.appendLine(out, e) })
}
