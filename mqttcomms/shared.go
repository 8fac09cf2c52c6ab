package mqttcomms

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// ErrTooLarge means that the broker does not take a message of this size. The connection goes on.
var ErrTooLarge = errors.New("the message is too large for the broker")

// MaxUnacknowledged is the number of messages that a broker sends before it waits for Connection.Ack.
const MaxUnacknowledged = 16

// SharedClient is an MQTT client that one device of a cluster runs at a time, for programs outside
// of the cluster. All devices use the same ClientID, so the broker keeps only the newest connection.
type SharedClient struct {
	Access    Access // one broker
	ClientID  string
	KeepAlive time.Duration
	// Will is the topic at which the broker retains "offline" when no device has been connected for WillDelay.
	Will      string
	WillDelay time.Duration
	// Handover is the time for which the broker keeps subscriptions and messages for the next device.
	Handover time.Duration
	// MaxPayload, if not 0, allows reliable subscriptions and messages of any size. A longer payload
	// may arrive as Message.Cut.
	MaxPayload int
	Logger     *slog.Logger
	// Report, if not nil, gets each error of Retry. refused means that the broker has answered, so
	// waiting will hardly help.
	Report func(err error, refused bool)
}

// Message is a publication to or from a broker.
type Message struct {
	Topic   string
	Payload []byte
	Retain  bool          // with an empty payload, it clears the topic
	Expiry  time.Duration // 0: the broker keeps the message for ever
	// ResponseTopic and Correlation are the properties of a request (MQTT 5 §4.10).
	ResponseTopic string
	Correlation   []byte
	Cut           bool // the end of the received payload is missing
	Receipt       Receipt
}

// Receipt names a received message at QoS 1, which the broker keeps until Connection.Ack. It is 0 for any other message.
type Receipt uint16

// Subscription selects messages. Without MarkStored, they arrive with the retain flag of their publisher.
type Subscription struct {
	Filter   string
	Reliable bool // QoS 1
	NoLocal  bool // without the messages of this client
	OnlyNew  bool // without the messages that the broker has retained
	// MarkStored gives the retain flag only to the messages that the broker had retained before the subscription.
	MarkStored bool
}

// Retry calls attempt until it returns nil or ctx ends. It reports each error, and pauses after it.
func (s *SharedClient) Retry(ctx context.Context, attempt func() error) {
	var pause time.Duration
	var out outage
	var logins refusedLogins
	for {
		began := time.Now()
		err := logins.try(attempt)
		if err == nil || ctx.Err() != nil {
			return
		}
		if s.Report != nil {
			s.Report(err, isLasting(err))
		}
		if time.Since(began) > takenOverBackoff {
			pause = 0
			out = outage{}
		}
		isHandover := isTakenOver(err) && pause == 0 // a change of the leader does that, but not again and again
		if !isHandover && out.mayLog(err.Error()) {
			s.Logger.Warn("could not publish to the MQTT broker; will retry", "broker", s.Access.Brokers[0], "error", err)
		}
		pause = nextBackoff(pause, maxBackoff)
		if isAbsent(err) {
			pause = min(pause, sharedAbsentBackoff)
		}
		if !clock.Sleep(ctx, jitter(pause)) {
			return
		}
	}
}

// isLasting reports whether the broker has refused something that it will refuse again.
func isLasting(err error) bool {
	cause, _ := errors.AsType[refusal](err)
	lasting := []byte{codeOldProtocol, codeBadClientID, codeBadPassword, codeNotAuthorized, codeBanned, codeBadFilter, codeBadTopic, codeNoRetain}
	return slices.Contains(lasting, cause.code)
}

// Connection is one connection of a SharedClient. Its methods may be called from any goroutine.
type Connection struct{ client *client }

// Connect connects and logs in. With resume, it continues the session of the device before. receive
// gets all messages in order, and must not block.
func (s *SharedClient) Connect(ctx context.Context, resume bool, receive func(*Message)) (*Connection, error) {
	packet := &paho.Connect{
		ClientID: s.ClientID, CleanStart: !resume, KeepAlive: uint16(s.KeepAlive / time.Second),
		Properties:     &paho.ConnectProperties{SessionExpiryInterval: seconds(s.Handover)},
		WillMessage:    &paho.WillMessage{Topic: s.Will, Payload: []byte("offline"), Retain: true},
		WillProperties: &paho.WillProperties{WillDelayInterval: seconds(s.WillDelay)},
	}
	c, err := s.Access.connectFor(ctx, s.Access.Brokers[0], packet, s.MaxPayload, func(_ *client, p *paho.Publish) {
		receive(&Message{
			Topic: p.Topic, Payload: p.Payload, Retain: p.Retain, Cut: s.MaxPayload > 0 && p.Duplicate(), Receipt: Receipt(p.PacketID),
			ResponseTopic: p.Properties.ResponseTopic, Correlation: p.Properties.CorrelationData, Expiry: timeLeft(p.Properties.MessageExpiry),
		})
	})
	if err != nil {
		return nil, err
	}
	return &Connection{c}, nil
}

// timeLeft returns the Expiry of a received message. In its last second, a broker may count 0.
func timeLeft(expiry *uint32) time.Duration {
	if expiry == nil {
		return 0
	}
	return time.Duration(max(*expiry, 1)) * time.Second
}

func seconds(d time.Duration) *uint32 { return new(uint32(d / time.Second)) }

// Publish returns when the broker has the message. The error wraps ErrTooLarge if the message exceeds
// the broker's limit.
func (c *Connection) Publish(ctx context.Context, m Message) error {
	p := &paho.Publish{
		Topic: m.Topic, Payload: m.Payload, Retain: m.Retain,
		Properties: &paho.PublishProperties{ResponseTopic: m.ResponseTopic, CorrelationData: m.Correlation},
	}
	if m.Expiry > 0 {
		p.Properties.MessageExpiry = seconds(m.Expiry)
	}
	const framing = 24 // bytes of headers, lengths and the expiry, at most
	size := framing + len(m.Topic) + len(m.Payload) + len(m.ResponseTopic) + len(m.Correlation)
	if limits := c.client.ack.Properties; limits != nil && limits.MaximumPacketSize != nil && uint32(size) > *limits.MaximumPacketSize {
		return fmt.Errorf("publish to %s: %w, which takes %d bytes", m.Topic, ErrTooLarge, *limits.MaximumPacketSize)
	}
	err := c.client.publish(ctx, p)
	switch cause, refused := errors.AsType[refusal](err); {
	case cause.code == codeTooLarge:
		return fmt.Errorf("publish to %s: %w", m.Topic, ErrTooLarge)
	case refused:
		return fmt.Errorf("the broker refuses %w", err)
	}
	return err
}

// Ping publishes an empty message at QoS 0, and waits for nothing.
func (c *Connection) Ping(ctx context.Context, topic string) error {
	if _, err := c.client.Publish(ctx, &paho.Publish{Topic: topic}); err != nil {
		return fmt.Errorf("publish to %s: %w", topic, err)
	}
	return nil
}

// Subscribe subscribes. Some brokers accept a forbidden subscription, and then deliver nothing.
func (c *Connection) Subscribe(ctx context.Context, s Subscription) error {
	options := paho.SubscribeOptions{Topic: s.Filter, NoLocal: s.NoLocal, RetainAsPublished: !s.MarkStored}
	if s.Reliable {
		options.QoS = 1
	}
	if s.OnlyNew {
		options.RetainHandling = packets.RetainDoNotSend
	}
	ack, err := c.client.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{options}})
	if ack != nil && len(ack.Reasons) > 0 && ack.Reasons[0] >= codeFirstError {
		return refusal{what: "the broker refuses to subscribe to " + s.Filter, code: ack.Reasons[0]}
	}
	if err != nil {
		return fmt.Errorf("subscribe to %s: %w", s.Filter, err)
	}
	limits := c.client.ack.Properties
	hasQoS1 := limits == nil || limits.MaximumQoS == nil || *limits.MaximumQoS > 0
	if hasQoS1 && len(ack.Reasons) > 0 && ack.Reasons[0] < options.QoS {
		c.client.downgraded.Store(true)
	}
	return nil
}

// Downgraded reports whether the broker has granted only QoS 0 to a reliable subscription, although it takes
// messages at QoS 1. Their publishers do not learn of that.
func (c *Connection) Downgraded() bool { return c.client.downgraded.Load() }

// Unsubscribe ends the subscription with this filter.
func (c *Connection) Unsubscribe(ctx context.Context, filter string) error {
	if _, err := c.client.Unsubscribe(ctx, &paho.Unsubscribe{Topics: []string{filter}}); err != nil {
		return fmt.Errorf("unsubscribe from %s: %w", filter, err)
	}
	return nil
}

// Ack tells the broker that a message is dealt with. Otherwise the device that resumes the session
// gets it again. Call Ack in the order of arrival (MQTT 5 §4.6).
func (c *Connection) Ack(r Receipt) error {
	if r == 0 {
		return nil
	}
	ack := packets.Puback{PacketID: uint16(r), Properties: &packets.Properties{}}
	if _, err := ack.WriteTo(c.client.conn); err != nil {
		return fmt.Errorf("acknowledge a message: %w", err)
	}
	return nil
}

// Ended gets the reason when the connection ends, once.
func (c *Connection) Ended() <-chan error { return c.client.ended }

// Close ends the connection. With will, the broker publishes the will as after a failure.
func (c *Connection) Close(will bool) {
	reason := byte(packets.DisconnectNormalDisconnection)
	if will {
		reason = packets.DisconnectDisconnectWithWillMessage
	}
	c.client.close(reason)
}
