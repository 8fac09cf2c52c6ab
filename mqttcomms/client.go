package mqttcomms

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session/state"

	"github.com/edgeraft/edgeraft/internal/sys/resolve"
	"github.com/edgeraft/edgeraft/raft"
)

// client is an MQTT connection to a broker, after the login.
type client struct {
	*paho.Client
	conn   *conn
	pinger pinger
	ack    *paho.Connack
	ended  chan error  // gets the first reason for the end of the connection
	echoes chan string // gets the topics on which messages of testRights came back
	valid  validity

	downgraded atomic.Bool // see Connection.Downgraded
}

// connect connects to a broker and logs in. It adds the credentials and the limits of this package
// to the packet. The client calls received for each publication, between two reads. The error is a
// faultError.
func (a Access) connect(ctx context.Context, url string, packet *paho.Connect, received func(*client, *paho.Publish)) (*client, error) {
	return a.connectFor(ctx, url, packet, 0, received)
}

// connectFor is connect with SharedClient.MaxPayload.
func (a Access) connectFor(ctx context.Context, url string, packet *paho.Connect, maxPayload int, received func(*client, *paho.Publish)) (*client, error) {
	b, err := parseBroker(url)
	if err != nil {
		return nil, faultError{Fault: FaultFiles, error: err}
	}
	password, secure, err := a.read()
	if err != nil {
		return nil, faultError{Fault: fileFault(err), error: err}
	}
	var c *client
	err = resolve.Reach(ctx, b.host, func(addrs []netip.Addr) (netip.Addr, error) {
		raw, valid, err := b.dial(ctx, addrs, secure)
		if err != nil {
			return netip.Addr{}, err
		}
		c = newClient(raw, valid, maxPayload, received)
		err = a.logIn(ctx, c, b, packet, password)
		if err != nil && !has[refusal](err) {
			return netip.Addr{}, err
		}
		return ipOf(raw.RemoteAddr()), err
	})
	if has[faultError](err) {
		return nil, err
	}
	if err != nil {
		return nil, faultError{Fault: dialFault(err, time.Now()), error: fmt.Errorf("connect: %w", err)}
	}
	return c, nil
}

func newClient(raw net.Conn, valid validity, maxPayload int, received func(*client, *paho.Publish)) *client {
	c := &client{conn: newConn(raw), ended: make(chan error, 1), echoes: make(chan string, maxEchoes), valid: valid}
	c.pinger = pinger{paho.NewDefaultPinger(), c.end}
	// On a slow link, the answer to a ping may wait behind a large message. So all bytes count as an answer.
	c.conn.received = c.pinger.PingResp
	patience := packetTimeout
	if maxPayload > 0 {
		patience = backlogTimeout
		c.conn.cutAt = maxPayload + maxPacket
		c.conn.in.Reset(quickAcks(raw))
	}
	c.Client = paho.NewClient(paho.ClientConfig{
		Conn: c.conn, Session: lateAcks{state.NewInMemory()}, PingHandler: c.pinger, AuthHandler: noAuth{}, PacketTimeout: patience,
		OnServerDisconnect: func(d *paho.Disconnect) { c.end(disconnectRefusal(d)) },
		OnClientError:      c.end,
		OnPublishReceived: []func(paho.PublishReceived) (bool, error){func(p paho.PublishReceived) (bool, error) {
			received(c, p.Packet)
			return true, nil
		}},
	})
	return c
}

// logIn returns a faultError after a failure, and then the connection is closed.
func (a Access) logIn(ctx context.Context, c *client, b broker, packet *paho.Connect, password []byte) (err error) {
	limit, window := uint32(maxReceived), uint16(receiveMaximum)
	packet.Username, packet.UsernameFlag = a.User, a.User != ""
	packet.Password, packet.PasswordFlag = password, password != nil
	packet.Properties.MaximumPacketSize, packet.Properties.ReceiveMaximum, packet.Properties.RequestProblemInfo = &limit, &window, true
	if c.conn.cutAt > 0 {
		// A broker would silently drop what exceeds an announced limit, and nobody could count it.
		packet.Properties.MaximumPacketSize = nil
		window = MaxUnacknowledged
	}
	ctx, cancel := context.WithTimeout(ctx, packetTimeout)
	defer cancel()
	c.ack, err = c.Connect(ctx, packet)
	if c.ack != nil && c.ack.ReasonCode >= codeFirstError {
		return faultError{loginFault(c.ack.ReasonCode), a.refusedLogin(c.ack), c.valid}
	} else if errors.Is(err, errOldBroker) {
		return faultError{FaultProtocol, errOldBroker, c.valid}
	} else if err != nil {
		return faultError{FaultEnded, unanswered(b, err), c.valid}
	}
	return nil
}

// refusedLogin names the settings that a person may have to correct.
func (a Access) refusedLogin(ack *paho.Connack) refusal {
	r := connectRefusal(ack)
	if loginFault(r.code) != FaultLogin {
		return r
	}
	r.settings = cmp.Or(a.LoginSettings, "mqtt.user, mqtt.password_file")
	if a.User == "" {
		r.settings = "the settings have no login for this broker; set " + r.settings
	}
	return r
}

// unanswered is the error of a login without an answer. That is the first sign of a port for another
// protocol, unless a WebSocket handshake has come before.
func unanswered(b broker, err error) error {
	switch {
	case b.web != nil:
		return fmt.Errorf("connect: %w", err)
	case b.tls:
		return fmt.Errorf("connect: no answer to the login (%w); a port for WebSocket needs wss:// in the URL", err)
	}
	return fmt.Errorf("connect: no answer to the login (%w); a port for WebSocket needs ws:// in the URL, and one for TLS mqtts://", err)
}

// lateAcks leaves acknowledgements to Connection.Ack. For the same effect the library would run a ticker.
type lateAcks struct{ *state.State }

func (lateAcks) Ack(*packets.Publish) error { return nil }

// ConnectionLost releases the calls that wait for an answer. The library does that only for a session of its own.
func (l lateAcks) ConnectionLost(*packets.Disconnect) error { return l.Close() }

// end reports why the connection ends. Only the first reason counts.
func (c *client) end(err error) {
	select {
	case c.ended <- err:
	default:
	}
}

// close ends the connection and waits for the library's goroutines. reason is the reason code of
// the DISCONNECT packet.
func (c *client) close(reason byte) {
	stop := time.AfterFunc(closeTimeout, func() { c.conn.Close() })
	defer stop.Stop()
	_ = c.Disconnect(&paho.Disconnect{ReasonCode: reason}) // closes the connection even if it returns an error
	<-c.Done()
}

// subscribe subscribes to the topics of a device. It returns the operations that the broker refuses.
func (c *client) subscribe(ctx context.Context, t topics, self raft.NodeID) (refused []string, err error) {
	subs := []paho.SubscribeOptions{{Topic: t.inbox(self)}, {Topic: t.all()}, {Topic: t.everyPresence()}}
	ack, err := c.Subscribe(ctx, &paho.Subscribe{Subscriptions: subs})
	if ack == nil {
		return nil, fmt.Errorf("subscribe: %w", err)
	}
	for i, code := range ack.Reasons {
		if code >= codeFirstError && i < len(subs) {
			refused = append(refused, refusal{what: "to subscribe to " + subs[i].Topic, code: code}.Error())
		}
	}
	return refused, nil
}

// testRights publishes to the topics of a device. It returns the operations that the broker refuses,
// and the topics from which its messages did not come back. deaf means that none came back.
//
// A broker neither reports a refused publication at QoS 0, nor a message that it does not deliver to
// a subscriber. So testRights publishes at QoS 1, and waits for each message. Devices ignore the
// empty messages.
func (c *client) testRights(ctx context.Context, t topics, self raft.NodeID, presence []byte) (refused, silent []string, deaf bool, err error) {
	tests := []paho.Publish{{Topic: t.inbox(self)}, {Topic: t.all()}, {Topic: t.presence(self), Payload: presence, Retain: presence != nil}}
	for _, p := range tests {
		var refusal refusal
		switch err := c.publish(ctx, &p); {
		case errors.As(err, &refusal):
			refused = append(refused, refusal.Error())
		case err != nil:
			return refused, nil, false, err
		default:
			silent = append(silent, p.Topic)
		}
	}
	published := len(silent)
	timeout := time.After(echoTimeout)
	repeat := time.NewTicker(echoRepeat)
	defer repeat.Stop()
	for len(silent) > 0 {
		select {
		case <-repeat.C:
			for _, p := range tests {
				if slices.Contains(silent, p.Topic) {
					_ = c.publish(ctx, &p) // after a failure the topic stays silent
				}
			}
		case echo := <-c.echoes:
			silent = slices.DeleteFunc(silent, func(topic string) bool { return topic == echo })
		case <-timeout:
			return refused, silent, len(silent) == published, nil
		case <-ctx.Done():
			return refused, nil, false, ctx.Err()
		}
	}
	return refused, nil, false, nil
}

// recordEcho records that a message of testRights may have come back.
func (c *client) recordEcho(p *paho.Publish) {
	select {
	case c.echoes <- p.Topic:
	default: // testRights has ended
	}
}

// publish publishes at QoS 1, so the broker must answer. It uses QoS 0 if the broker does not support
// QoS 1. The error wraps a refusal if the broker refuses the publication.
func (c *client) publish(ctx context.Context, p *paho.Publish) error {
	p.QoS = 1
	ack, err := c.Publish(ctx, p)
	if errors.Is(err, paho.ErrInvalidArguments) {
		p.QoS = 0
		_, err = c.Publish(ctx, p)
	}
	if ack != nil && ack.ReasonCode >= codeFirstError {
		return refusal{what: "to publish to " + p.Topic, code: ack.ReasonCode}
	}
	if err != nil {
		return fmt.Errorf("publish to %s: %w", p.Topic, err)
	}
	return nil
}

var errSilentBroker = errors.New("the broker does not answer any more")

// pinger reports a broker that does not answer pings, before the library closes the connection.
type pinger struct {
	*paho.DefaultPinger
	end func(error)
}

// Run implements paho.Pinger.
func (p pinger) Run(ctx context.Context, conn net.Conn, keepAlive uint16) error {
	err := p.DefaultPinger.Run(ctx, conn, keepAlive)
	if err != nil {
		p.end(errSilentBroker)
	}
	return err
}

// noAuth answers an AUTH packet. No broker should send one, but the library calls its
// AuthHandler without a check for nil.
type noAuth struct{}

func (noAuth) Authenticate(*paho.Auth) *paho.Auth {
	return &paho.Auth{ReasonCode: packets.AuthContinueAuthentication}
}
func (noAuth) Authenticated() {}
