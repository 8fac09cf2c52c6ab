package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

// pickUpTimeout is the time after which a call fails if no wrapper has fetched it, or one before it with
// its topic. A wrapper serves those one at a time, and may need long for one.
const pickUpTimeout = 5 * time.Second

// Relay implements app.Relay. Between agents a call is the name of the lock, a slash, the topic, a
// newline and the request. Each waiting call belongs to a request of the socket or of a peer, and those
// have limits.
type Relay struct {
	Self raft.NodeID
	// Send calls Receive on another member. It owns call.
	Send func(ctx context.Context, to raft.NodeID, call []byte) ([]byte, error)

	mu      sync.Mutex
	calls   []*call // oldest first
	servers map[*server]bool
	served  map[string]bool // the locks that have had a server; at most maxWrappers
}

// server is a call of Next. Each service has several, so a call wakes only those for its topic.
type server struct {
	name, topic string
	listens     bool // it is a call of Arrivals, and has no topic
	arrived     wakeup.Signal
}

func (s *server) serves(c *call) bool { return !s.listens && s.name == c.name && s.topic == c.topic }

type call struct {
	number      uint64
	name, topic string
	from        raft.NodeID
	request     []byte
	fetched     bool
	attended    bool // a wrapper has fetched this call, or one that it waits behind
	results     chan result
}

type result struct {
	answer []byte
	err    error
}

// Call implements app.Relay.
func (r *Relay) Call(ctx context.Context, to raft.NodeID, name, topic string, request []byte) ([]byte, error) {
	head := name + "/" + topic + "\n"
	encoded := bulk.Get(len(head) + len(request))
	copy(encoded, head)
	copy(encoded[len(head):], request)
	if to == r.Self {
		return r.Receive(ctx, to, encoded)
	}
	return r.Send(ctx, to, encoded)
}

// Receive passes a call to the wrapper on this device, and returns its answer. It owns encoded.
func (r *Relay) Receive(ctx context.Context, from raft.NodeID, encoded []byte) ([]byte, error) {
	head, request, ok := bytes.Cut(encoded, []byte("\n"))
	if !ok || len(request) > api.MaxRelayBytes {
		return nil, errors.New("malformed call")
	}
	name, topic, _ := bytes.Cut(head, []byte("/"))
	if string(topic) == api.TopicPresence {
		return json.Marshal(api.WrapperPresence{State: r.presence(string(name))})
	}
	c := &call{number: rand.Uint64(), name: string(name), topic: string(topic), from: from, request: request, results: make(chan result, 1)}
	r.add(c)
	defer r.remove(c)
	pickUp := time.After(pickUpTimeout)
	for {
		select {
		case res := <-c.results:
			return res.answer, res.err
		case <-ctx.Done():
			return nil, fmt.Errorf("%.64s does not answer on that device: %w", name, ctx.Err())
		case <-pickUp:
			r.mu.Lock()
			attended := c.attended
			r.mu.Unlock()
			if !attended {
				return nil, fmt.Errorf("no supervisor of %.64s answers on that device", name)
			}
		}
	}
}

func (r *Relay) presence(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	for s := range r.servers {
		if s.name == name {
			return api.WrapperPresent
		}
	}
	if r.served[name] || len(r.served) >= maxWrappers {
		return api.WrapperEnded
	}
	return api.WrapperAwaited
}

func (r *Relay) add(c *call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.attended = slices.ContainsFunc(r.calls, func(other *call) bool { return other.fetched && other.name == c.name && other.topic == c.topic })
	r.calls = append(r.calls, c)
	for s := range r.servers {
		if s.serves(c) {
			s.arrived.Wake()
		}
	}
	r.announce(c.name, c.topic)
}

func (r *Relay) remove(c *call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = slices.DeleteFunc(r.calls, func(other *call) bool { return other == c })
}

// Next implements app.Relay.
func (r *Relay) Next(ctx context.Context, name, topic string) (number uint64, from raft.NodeID, request []byte, err error) {
	s := &server{name: name, topic: topic, arrived: wakeup.New()}
	defer r.register(s)()
	for ctx.Err() == nil {
		if c := r.fetch(name, topic); c != nil {
			return c.number, c.from, c.request, nil
		}
		select {
		case <-s.arrived:
		case <-ctx.Done():
		}
	}
	return 0, "", nil, ctx.Err()
}

func (r *Relay) register(s *server) (unregister func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.servers == nil {
		r.servers = map[*server]bool{}
		r.served = map[string]bool{}
	}
	r.servers[s] = true
	if len(r.served) < maxWrappers {
		r.served[s.name] = true
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.servers, s)
		r.announce(s.name, s.topic) // a call may have come at the last moment
	}
}

// fetch returns the oldest call that waits, or nil.
func (r *Relay) fetch(name, topic string) *call {
	r.mu.Lock()
	defer r.mu.Unlock()
	var oldest *call
	for _, c := range r.calls {
		if !c.fetched && c.name == name && c.topic == topic {
			c.attended = true
			oldest = cmp.Or(oldest, c)
		}
	}
	if oldest != nil {
		oldest.fetched = true
	}
	return oldest
}

// Answer implements app.Relay. It drops the answer to a call that has ended.
func (r *Relay) Answer(name string, number uint64, answer []byte, failed bool) {
	res := result{answer: answer}
	if failed {
		res = result{err: errors.New(string(answer))}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.calls, func(c *call) bool { return c.number == number && c.name == name }); i >= 0 {
		r.calls[i].results <- res
		r.calls = slices.Delete(r.calls, i, i+1)
	}
}
