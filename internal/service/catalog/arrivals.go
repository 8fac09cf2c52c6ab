package catalog

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// Arrivals implements app.Arrivals. Like Next, it shows that the wrapper is present.
func (r *Relay) Arrivals(ctx context.Context, name string, tell func(topics []string) error) error {
	s := &server{name: name, listens: true, arrived: wakeup.New()}
	defer r.register(s)()
	for {
		if err := tell(r.unserved(name)); err != nil {
			return err
		}
		select {
		case <-s.arrived:
		case <-ctx.Done():
			return nil
		}
	}
}

// unserved returns the topics of the calls that wait without a call of Next.
func (r *Relay) unserved(name string) (topics []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.calls {
		if c.name == name && r.isUnserved(c) && !slices.Contains(topics, c.topic) {
			topics = append(topics, c.topic)
		}
	}
	return topics
}

// isUnserved is called with mu held.
func (r *Relay) isUnserved(c *call) bool {
	for s := range r.servers {
		if s.serves(c) {
			return false
		}
	}
	return !c.fetched
}

// announce wakes the calls of Arrivals if a call needs them. It is called with mu held.
func (r *Relay) announce(name, topic string) {
	if !slices.ContainsFunc(r.calls, func(c *call) bool { return c.name == name && c.topic == topic && r.isUnserved(c) }) {
		return
	}
	for s := range r.servers {
		if s.listens && s.name == name {
			s.arrived.Wake()
		}
	}
}
