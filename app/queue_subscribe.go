package app

import (
	"context"
	"net/http"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/queue"
)

// roomCheckEvery is how soon a producer that waits notices the room that deleted keys or objects have left.
const roomCheckEvery = time.Second

func (q *queueAPI) subscribe(ctx context.Context, req *request) (any, error) {
	if hasOwnApp(q.Node) {
		return nil, fail(http.StatusConflict, api.CodeConflict,
			"this agent is part of a Go program, whose App gets every command on every device, so it has no subscriptions; act on the commands there, or put jobs into a queue")
	}
	return q.changeSubscription(ctx, req, queue.Subscribe)
}

func (q *queueAPI) unsubscribe(ctx context.Context, req *request) (any, error) {
	return q.changeSubscription(ctx, req, queue.Unsubscribe)
}

func (q *queueAPI) changeSubscription(ctx context.Context, req *request, kind queue.Kind) (any, error) {
	applied, err := q.submit(ctx, req, queue.Command{Kind: kind, Queue: req.name})
	if err != nil {
		return nil, err
	}
	result := queue.ParseResult(applied.Data)
	return api.Subscription{Index: uint64(applied.Index), Commands: result.Count}, subscriptionRefusal(req.name, result.Outcome)
}

func subscriptionRefusal(name string, outcome queue.Outcome) error {
	switch outcome {
	case queue.Mixed:
		return fail(http.StatusConflict, api.CodeConflict,
			"the queue %s has jobs that were put into it, and a subscription holds only commands; choose another name, or subscribe when those jobs are done", name)
	case queue.TooMany:
		return fail(http.StatusConflict, api.CodeConflict,
			"the cluster already has %d subscriptions, which is the limit; edgeraft queue list shows them, and edgeraft queue unsubscribe ends one", queue.MaxSubscriptions)
	case queue.Full:
		return fail(http.StatusInsufficientStorage, api.CodeStateFull,
			"the shared state has no room for the commands of a subscription; edgeraft status shows what takes that room")
	case queue.NotSubscribed:
		return fail(http.StatusNotFound, api.CodeNotFound, "the queue %s is not subscribed; see edgeraft queue list", name)
	}
	return queueRefusal(queue.Command{Queue: name}, outcome)
}

// commandRefusal returns the error for commands that the subscriptions have no room for, or nil.
func commandRefusal(r queue.Result) *failure {
	switch {
	case r.Outcome == queue.OK:
		return nil
	case r.Count == 0:
		return fail(http.StatusInsufficientStorage, api.CodeStateFull,
			"the shared state has no room for a copy in each subscription, such as %s, and refuses these commands; send less at once, or see edgeraft status for what takes the room", r.Queue)
	}
	return fail(http.StatusInsufficientStorage, api.CodeQueueFull,
		"the subscription %s is full, with %d undelivered commands, and refuses further ones; start its worker with edgeraft queue work %[1]s -- COMMAND, or end the subscription with edgeraft queue unsubscribe %[1]s",
		r.Queue, r.Count)
}

// awaitRoom lets a producer that is held back wait without writing a refused entry to the cards again and again. It
// answers when a new try is worth it, or with the refusal after the wait.
func (q *queueAPI) awaitRoom(ctx context.Context, req *request) (any, error) {
	commands, _ := req.uint("commands")
	bytes, _ := req.uint("bytes")
	wait := req.wait()
	if req.invalid != nil {
		return nil, req.invalid
	}
	if commands == 0 || commands > api.MaxBatch || bytes > kv.MaxValueBytes {
		return nil, badRequest("give 1 to %d commands, and up to %d bytes", api.MaxBatch, kv.MaxValueBytes)
	}
	if err := q.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	for until := time.Now().Add(wait); ; {
		changed := q.Queues.Changed()
		refusal := commandRefusal(q.Queues.RoomFor(int(commands), int(bytes)))
		if refusal == nil {
			return done{}, nil
		}
		if refusal.Code != api.CodeQueueFull || time.Until(until) <= 0 {
			return nil, refusal
		}
		if err := req.awaitChange(req.r.Context(), changed, min(time.Until(until), roomCheckEvery)); err != nil {
			return nil, err
		}
	}
}
