// Package peercall lets an agent call a function on another member, over the encrypted posts of
// package comms.
//
// A caller repeats its request until the answer arrives, so a handler may run more than once for one
// call. It never runs twice at the same time. A request is not repeated while it is queued or under
// way. Once the other device has acknowledged it, the caller only asks whether that device still
// works on it. A release without acknowledgements is never asked.
//
// A frame has its kind (1 byte), the number of the call (8, big-endian), the length of the topic (1),
// the topic and the body. Only requests have a topic. A changed body needs a new topic.
package peercall

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/bulk"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// MaxBody is the size of the largest request or answer.
	MaxBody = 1 << 20
	// maxCalls limits the calls of this device that wait for an answer. Further calls fail.
	maxCalls = 256
	// maxServed limits the handlers of requests up to maxSmall bytes, and maxServedBytes the longer
	// requests that are handled. Further requests are dropped, and their callers repeat them.
	maxServed      = 32
	maxSmall       = 16 << 10
	maxServedBytes = 8 << 20
	// serveTimeout ends the context of a handler.
	serveTimeout = time.Minute
	// The pause before a request is repeated doubles from firstPause to maxPause.
	firstPause = 500 * time.Millisecond
	maxPause   = 4 * time.Second
)

// Handler answers a request of the member from. It owns the request.
type Handler func(ctx context.Context, from raft.NodeID, request []byte) ([]byte, error)

// Post sends head and body as one post, and may keep body until the channel gets a value. That happens when the
// post is no longer queued or under way: true if the device has acknowledged it.
type Post func(to raft.NodeID, head, body []byte) <-chan bool

// Endpoint makes the calls of one device, and answers those of the others.
type Endpoint struct {
	post     Post
	handlers map[string]Handler
	requests chan request

	mu         sync.Mutex
	waiting    map[callID]*call
	served     map[callID]bool
	small      int // the served requests up to maxSmall bytes
	largeBytes int // of the other served requests
}

// call is a call that waits. Both channels have the capacity 1, and are filled under Endpoint.mu.
type call struct {
	answers chan frame
	unknown chan struct{}
}

type callID struct {
	peer   raft.NodeID
	number uint64
}

type request struct {
	from raft.NodeID
	frame
}

// New returns an Endpoint that sends with post. handlers has a Handler for each topic.
func New(post Post, handlers map[string]Handler) *Endpoint {
	return &Endpoint{
		post:     post,
		handlers: handlers,
		requests: make(chan request, maxServed+maxServedBytes/maxSmall),
		waiting:  map[callID]*call{},
		served:   map[callID]bool{},
	}
}

// Call returns the answer of another device. It waits until ctx ends if that device is off, or runs a
// release without calls. Call owns body, so the caller must not use it afterwards.
func (e *Endpoint) Call(ctx context.Context, to raft.NodeID, topic string, body []byte) ([]byte, error) {
	if len(body) > MaxBody {
		return nil, fmt.Errorf("the request has %d bytes, and the limit is %d", len(body), MaxBody)
	}
	id := callID{to, rand.Uint64()}
	c := &call{make(chan frame, 1), make(chan struct{}, 1)}
	e.mu.Lock()
	if len(e.waiting) >= maxCalls {
		e.mu.Unlock()
		return nil, raft.ErrBusy
	}
	e.waiting[id] = c
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.waiting, id)
	}()

	return e.await(ctx, to, c, frame{kindRequest, id.number, topic, body})
}

// await sends a request as often as necessary, and returns its answer.
func (e *Endpoint) await(ctx context.Context, to raft.NodeID, c *call, request frame) ([]byte, error) {
	var (
		receipt = e.send(to, request) // nil once the last frame is no longer under way
		pause   = firstPause
		paused  = time.After(pause) // nil once the pause is over
		arrived bool                // the other device has the request, as far as this one knows
		unknown <-chan struct{}     // nil unless the last frame was a question
	)
	for {
		select {
		case answer := <-c.answers:
			if receipt == nil || len(receipt) > 0 { // no post has the body any more
				bulk.Put(request.body)
			}
			if answer.kind == kindFailure {
				return nil, errors.New(string(answer.body))
			}
			return answer.body, nil
		case <-ctx.Done():
			return nil, fmt.Errorf("device %s does not answer: %w", to, ctx.Err())
		case arrived = <-receipt:
			receipt = nil
		case <-paused:
			paused = nil
		case <-unknown:
			receipt = nil
			paused = nil
			arrived = false
		}
		if receipt != nil || paused != nil || len(c.answers) > 0 {
			continue
		}
		if arrived {
			if len(c.unknown) > 0 {
				<-c.unknown // it is about an earlier copy of the request
			}
			unknown = c.unknown
			receipt = e.send(to, frame{kind: kindQuestion, number: request.number})
		} else {
			unknown = nil
			receipt = e.send(to, request)
			pause = min(2*pause, maxPause)
		}
		paused = time.After(pause)
	}
}

func (e *Endpoint) send(to raft.NodeID, f frame) <-chan bool { return e.post(to, f.head(), f.body) }

// Receive takes a post and keeps its data. It does not block, and it drops a malformed frame.
func (e *Endpoint) Receive(from raft.NodeID, data []byte) {
	f, ok := decode(data)
	switch {
	case !ok:
	case f.kind == kindRequest:
		e.admit(request{from, f})
	case f.kind == kindQuestion:
		if !e.serves(callID{from, f.number}) {
			e.send(from, frame{kind: kindUnknown, number: f.number})
		}
	default:
		e.passOn(from, f)
	}
}

func (e *Endpoint) serves(id callID) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.served[id]
}

// passOn gives a frame to the call that waits for it. It drops a repeated or late one.
func (e *Endpoint) passOn(from raft.NodeID, f frame) {
	e.mu.Lock()
	defer e.mu.Unlock()
	c := e.waiting[callID{from, f.number}]
	switch {
	case c == nil:
	case f.kind == kindUnknown && len(c.unknown) == 0:
		c.unknown <- struct{}{}
	case f.kind != kindUnknown && len(c.answers) == 0:
		c.answers <- f
	}
}

// admit queues a request, unless it is served already or there is no room.
func (e *Endpoint) admit(r request) {
	id := callID{r.from, r.number}
	e.mu.Lock()
	defer e.mu.Unlock()
	load, share, limit := e.loadOf(r)
	if !e.served[id] && *load+share <= limit {
		*load += share
		e.served[id] = true
		e.requests <- r // has room for all that are served
	}
}

// loadOf returns the counter to which a request adds its share. Small and large requests have their own
// limits, so that a copy of data does not hold up other calls.
func (e *Endpoint) loadOf(r request) (load *int, share, limit int) {
	if len(r.body) <= maxSmall {
		return &e.small, 1, maxServed
	}
	return &e.largeBytes, len(r.body), maxServedBytes
}

// Run answers requests until ctx ends.
func (e *Endpoint) Run(ctx context.Context) error {
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		select {
		case r := <-e.requests:
			handlers.Go(func() { e.serve(ctx, r) })
		case <-ctx.Done():
			return nil
		}
	}
}

func (e *Endpoint) serve(ctx context.Context, r request) {
	body, err := e.handle(ctx, r)
	answer := frame{kind: kindAnswer, number: r.number, body: body}
	if err != nil {
		answer = frame{kind: kindFailure, number: r.number, body: []byte(err.Error())}
	}
	// The request counts as served while its answer is under way, or the caller would repeat it.
	select {
	case <-e.send(r.from, answer):
	case <-ctx.Done():
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	load, share, _ := e.loadOf(r)
	*load -= share
	delete(e.served, callID{r.from, r.number})
}

func (e *Endpoint) handle(ctx context.Context, r request) ([]byte, error) {
	handler := e.handlers[r.topic]
	if handler == nil {
		return nil, fmt.Errorf("the device does not know the call %q; upgrade edgeraft there", r.topic)
	}
	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	body, err := handler(ctx, r.from, r.body)
	if len(body) > MaxBody {
		return nil, fmt.Errorf("the answer has %d bytes, and the limit is %d", len(body), MaxBody)
	}
	return body, err
}
