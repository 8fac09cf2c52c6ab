// Package peercall lets an agent call a function on another member, over the encrypted posts of
// package comms.
//
// A caller repeats its request until the answer arrives, so a handler may run more than once for one
// call. It never runs twice at the same time.
//
// A frame has its kind (1 byte), the number of the call (8, big-endian), the length of the topic (1),
// the topic and the body. Answers have no topic. A changed body needs a new topic.
package peercall

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// MaxBody is the size of the largest request or answer.
	MaxBody = 1 << 20
	// maxCalls limits the calls of this device that wait for an answer. Further calls fail.
	maxCalls = 256
	// maxServed limits the handlers that run. Further requests are dropped, and their callers repeat them.
	maxServed = 32
	// serveTimeout ends the context of a handler.
	serveTimeout = time.Minute
	// The pause before a request is repeated doubles from firstPause to maxPause.
	firstPause = 500 * time.Millisecond
	maxPause   = 4 * time.Second
)

// The kinds of frames.
const (
	kindRequest = 1
	kindAnswer  = 2
	kindFailure = 3 // the body is the text of the handler's error
)

// Handler answers a request of the member from.
type Handler func(ctx context.Context, from raft.NodeID, request []byte) ([]byte, error)

// Endpoint makes the calls of one device, and answers those of the others.
type Endpoint struct {
	post     func(to raft.NodeID, data []byte)
	handlers map[string]Handler
	requests chan request

	mu      sync.Mutex
	waiting map[callID]chan frame
	served  map[callID]bool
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
func New(post func(to raft.NodeID, data []byte), handlers map[string]Handler) *Endpoint {
	return &Endpoint{
		post:     post,
		handlers: handlers,
		requests: make(chan request, maxServed),
		waiting:  map[callID]chan frame{},
		served:   map[callID]bool{},
	}
}

// Call returns the answer of another device. It waits until ctx ends if that device is off, or runs a
// release without calls.
func (e *Endpoint) Call(ctx context.Context, to raft.NodeID, topic string, body []byte) ([]byte, error) {
	if len(body) > MaxBody {
		return nil, fmt.Errorf("the request has %d bytes, and the limit is %d", len(body), MaxBody)
	}
	id := callID{to, rand.Uint64()}
	answers := make(chan frame, 1)
	e.mu.Lock()
	if len(e.waiting) >= maxCalls {
		e.mu.Unlock()
		return nil, raft.ErrBusy
	}
	e.waiting[id] = answers
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.waiting, id)
	}()

	encoded := frame{kindRequest, id.number, topic, body}.encode()
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		e.post(to, encoded)
		select {
		case answer := <-answers:
			if answer.kind == kindFailure {
				return nil, errors.New(string(answer.body))
			}
			return answer.body, nil
		case <-ctx.Done():
			return nil, fmt.Errorf("device %s does not answer: %w", to, ctx.Err())
		case <-time.After(pause):
		}
	}
}

// Receive takes a post. It neither blocks nor keeps the data, and it drops a malformed frame.
func (e *Endpoint) Receive(from raft.NodeID, data []byte) {
	f, ok := decode(data)
	if !ok {
		return
	}
	id := callID{from, f.number}
	e.mu.Lock()
	defer e.mu.Unlock()
	if f.kind != kindRequest {
		select {
		case e.waiting[id] <- f:
		default: // a repeated or late answer
		}
		return
	}
	if !e.served[id] && len(e.served) < maxServed {
		e.served[id] = true
		e.requests <- request{from, f} // has room for all that are served
	}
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
	e.post(r.from, answer.encode())
	e.mu.Lock()
	defer e.mu.Unlock()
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

type frame struct {
	kind   byte
	number uint64
	topic  string
	body   []byte
}

const headerLen = 1 + 8 + 1

func (f frame) encode() []byte {
	b := make([]byte, 0, headerLen+len(f.topic)+len(f.body))
	b = binary.BigEndian.AppendUint64(append(b, f.kind), f.number)
	b = append(append(b, byte(len(f.topic))), f.topic...)
	return append(b, f.body...)
}

func decode(b []byte) (f frame, ok bool) {
	if len(b) < headerLen || b[0] < kindRequest || b[0] > kindFailure {
		return frame{}, false
	}
	bodyAt := headerLen + int(b[headerLen-1])
	if bodyAt > len(b) || len(b)-bodyAt > MaxBody {
		return frame{}, false
	}
	return frame{b[0], binary.BigEndian.Uint64(b[1:]), string(b[headerLen:bodyAt]), bytes.Clone(b[bodyAt:])}, true
}
