package mqttcomms

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"
)

const (
	// retainedKeepAlive lets the broker notice a dead device after 15 s.
	retainedKeepAlive = 10 * time.Second
	// handoverTime is how long the broker waits for the next device before it says "offline".
	handoverTime = 15 * time.Second
	// liveExpiry is the time for which the broker keeps a message of RetainedSet.Live, and liveRefresh
	// the least time between two repeats.
	liveExpiry  = 15 * time.Second
	liveRefresh = 3 * time.Second
	// maxFound is the number of topics of earlier connections that wait to be cleared. Further
	// topics are found again at the next connection.
	maxFound = 64
)

// RetainedSet keeps a set of retained messages at a broker, for programs that show the state of
// the cluster. Devices do not subscribe to them. All devices of a cluster use the same ClientID,
// so the broker keeps only the newest connection.
type RetainedSet struct {
	Access   Access // one broker
	ClientID string
	// Available is the topic of a message in the set. The broker replaces the message with
	// "offline" when no device has been connected for handoverTime.
	Available string
	// Filter matches the topics that belong to the set. Topics that an earlier connection of any
	// device has left there are cleared, unless they are in the set.
	Filter string
	Logger *slog.Logger
	// Live has the topics whose messages are true only for the moment. They expire at the broker, which
	// sends no will after its own power cut. A set must arrive every few seconds to renew them.
	Live []string
	// Report, if not nil, gets nil after each published set, and the error of each failed connection.
	// refused means that the broker has answered, so waiting will hardly help.
	Report func(err error, refused bool)
}

// Run publishes each set that arrives. It sends only the differences to the set before. A set
// maps topics to messages. A nil set ends the connection.
func (r *RetainedSet) Run(ctx context.Context, sets <-chan map[string]string) {
	shared := &SharedClient{
		Access: r.Access, ClientID: r.ClientID, KeepAlive: retainedKeepAlive, Logger: r.Logger, Report: r.Report,
		Will: r.Available, WillDelay: handoverTime, Handover: handoverTime,
	}
	var want map[string]string
	attempt := func() (err error) {
		select {
		case want = <-sets:
		default:
		}
		if want != nil {
			want, err = r.connectAndServe(ctx, shared, want, sets)
		}
		return err
	}
	for ctx.Err() == nil {
		if want != nil {
			shared.Retry(ctx, attempt)
			continue
		}
		select {
		case want = <-sets:
		case <-ctx.Done():
		}
	}
}

// connectAndServe publishes over one connection. It returns the newest set and why the
// connection failed, or nil for both after a nil set or the end of ctx.
func (r *RetainedSet) connectAndServe(ctx context.Context, shared *SharedClient, want map[string]string, sets <-chan map[string]string) (map[string]string, error) {
	found := make(chan string, maxFound)
	c, err := r.connect(ctx, shared, found)
	if err != nil {
		return want, err
	}
	// The broker still publishes the will if no other device takes over, because the messages are
	// then out of date.
	defer c.Close(true)
	have := map[string]string{}
	refreshed := time.Now()
	for {
		if time.Since(refreshed) >= liveRefresh {
			refreshed = time.Now()
			for _, topic := range r.Live {
				delete(have, topic)
			}
		}
		if err := r.update(ctx, c, have, want); err != nil {
			select {
			case err = <-c.Ended(): // the first reason is more exact
			default:
			}
			return want, err
		}
		if r.Report != nil {
			r.Report(nil, false)
		}
		select {
		case topic := <-found:
			if _, known := have[topic]; !known {
				have[topic] = "" // no message of a set is empty, so update replaces or clears it
			}
		case want = <-sets:
		case err := <-c.Ended():
			return want, err
		case <-ctx.Done():
			want = nil
		}
		if want == nil {
			return nil, nil
		}
	}
}

// connect connects and subscribes to Filter. It sends the topics of retained messages to found.
func (r *RetainedSet) connect(ctx context.Context, shared *SharedClient, found chan<- string) (*Connection, error) {
	c, err := shared.Connect(ctx, true, func(m *Message) {
		if m.Retain && len(m.Payload) > 0 {
			select {
			case found <- m.Topic:
			default:
			}
		}
	})
	if err != nil {
		return nil, err
	}
	// If the broker refuses the subscription, messages of earlier connections are not cleared.
	_ = c.Subscribe(ctx, Subscription{Filter: r.Filter, NoLocal: true})
	return c, nil
}

// update publishes the difference between the messages that the broker has and the set, in the
// order of the topics.
func (r *RetainedSet) update(ctx context.Context, c *Connection, have, want map[string]string) error {
	topics := slices.Sorted(maps.Keys(want))
	for topic := range have {
		if _, stays := want[topic]; !stays {
			topics = append(topics, topic)
		}
	}
	for _, topic := range topics {
		text, stays := want[topic]
		if old, known := have[topic]; known && stays && old == text {
			continue
		}
		// A retained message without a payload clears the topic.
		message := Message{Topic: topic, Payload: []byte(text), Retain: true}
		if slices.Contains(r.Live, topic) {
			message.Expiry = liveExpiry
		}
		if err := c.Publish(ctx, message); err != nil {
			return err
		}
		if have[topic] = text; !stays {
			delete(have, topic)
		}
	}
	return nil
}
