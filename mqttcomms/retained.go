package mqttcomms

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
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

func (r *RetainedSet) report(err error) {
	if r.Report != nil && !isTakenOver(err) {
		cause, _ := errors.AsType[refusal](err)
		r.Report(err, slices.Contains([]byte{codeOldProtocol, codeBadClientID, codeBadPassword, codeNotAuthorized, codeNoRetain}, cause.code))
	}
}

// Run publishes each set that arrives. It sends only the differences to the set before. A set
// maps topics to messages. A nil set ends the connection.
func (r *RetainedSet) Run(ctx context.Context, sets <-chan map[string]string) {
	var want map[string]string
	var pause time.Duration
	var out outage
	for ctx.Err() == nil {
		if want == nil {
			select {
			case want = <-sets:
			case <-ctx.Done():
			}
			continue
		}
		began := time.Now()
		var err error
		if want, err = r.connectAndServe(ctx, want, sets); err == nil || ctx.Err() != nil {
			continue
		}
		r.report(err)
		if time.Since(began) > takenOverBackoff {
			pause, out = 0, outage{}
		}
		pause = nextBackoff(pause)
		if isTakenOver(err) {
			pause = takenOverBackoff // another device publishes now, so a nil set should follow
		} else if out.mayLog(err.Error()) {
			r.Logger.Warn("could not publish to the MQTT broker; will retry", "broker", r.Access.Brokers[0], "error", err)
		}
		waitFor(ctx, jitter(pause))
		select {
		case want = <-sets:
		default:
		}
	}
}

// connectAndServe publishes over one connection. It returns the newest set and why the
// connection failed, or nil for both after a nil set or the end of ctx.
func (r *RetainedSet) connectAndServe(ctx context.Context, want map[string]string, sets <-chan map[string]string) (map[string]string, error) {
	found := make(chan string, maxFound)
	c, err := r.connect(ctx, found)
	if err != nil {
		return want, err
	}
	// The broker still publishes the will if no other device takes over, because the messages are
	// then out of date.
	defer c.close(packets.DisconnectDisconnectWithWillMessage)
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
			case err = <-c.ended: // the first reason is more exact
			default:
			}
			return want, err
		}
		r.report(nil)
		select {
		case topic := <-found:
			if _, known := have[topic]; !known {
				have[topic] = "" // no message of a set is empty, so update replaces or clears it
			}
		case want = <-sets:
		case err := <-c.ended:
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
func (r *RetainedSet) connect(ctx context.Context, found chan<- string) (*client, error) {
	c, err := r.Access.connect(ctx, r.Access.Brokers[0], r.connectPacket(), func(_ *client, p *paho.Publish) {
		if p.Retain {
			select {
			case found <- p.Topic:
			default:
			}
		}
	})
	if err != nil {
		return nil, err
	}
	// If the broker refuses the subscription, messages of earlier connections are not cleared.
	_, _ = c.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: r.Filter}}})
	return c, nil
}

// connectPacket asks for a session that outlives the connection by handoverTime. The broker
// publishes the will only if no device takes over the session before.
func (r *RetainedSet) connectPacket() *paho.Connect {
	seconds := uint32(handoverTime / time.Second)
	return &paho.Connect{
		ClientID: r.ClientID, KeepAlive: uint16(retainedKeepAlive / time.Second),
		Properties:     &paho.ConnectProperties{SessionExpiryInterval: &seconds},
		WillMessage:    &paho.WillMessage{Topic: r.Available, Payload: []byte("offline"), Retain: true},
		WillProperties: &paho.WillProperties{WillDelayInterval: &seconds},
	}
}

// update publishes the difference between the messages that the broker has and the set, in the
// order of the topics.
func (r *RetainedSet) update(ctx context.Context, c *client, have, want map[string]string) error {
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
		message := &paho.Publish{Topic: topic, Payload: []byte(text), Retain: true}
		if slices.Contains(r.Live, topic) {
			message.Properties = &paho.PublishProperties{MessageExpiry: new(uint32(liveExpiry / time.Second))}
		}
		if err := c.publish(ctx, message); err != nil {
			return err
		}
		if have[topic] = text; !stays {
			delete(have, topic)
		}
	}
	return nil
}
