package mqttcomms

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

var (
	// errNoPeers ends a connection to one of several brokers.
	errNoPeers = errors.New("no packet from another device arrived through this broker")
	// errPreferredBack ends a connection in favour of a broker that comes earlier in the list.
	errPreferredBack = errors.New("a broker that comes earlier in mqtt.brokers can be reached again")
	// errNoDelivery ends a connection on which no subscribed message arrives. Some brokers lose
	// the subscriptions of a client that reconnects quickly.
	errNoDelivery = errors.New("the broker delivers nothing to this device (check its access control; it may also have lost the subscriptions)")
)

// A presence message begins with two bytes: its version, 1, and 1 if the device is connected. The note of
// ExchangeNotes follows. The will has it too, because a broker may publish the will when a twin takes over.
var (
	presenceOnline  = []byte{1, 1}
	presenceOffline = []byte{1, 0}
)

// willExpiry limits how long a broker retains the presence message of a device that has left.
const willExpiry = time.Hour

// run keeps a connection to a broker until Close.
func (l *Link) run() {
	brokers := l.cfg.Access.Brokers
	var pause time.Duration // the last backoff
	index, moves := 0, 0    // moves is the number of moves between brokers that work
	for l.ctx.Err() == nil {
		s, err := l.open(index)
		began := time.Now()
		if err == nil {
			l.setConnected(s)
			err = s.serve(moves)
		}
		lasted := time.Since(began)
		stable := s != nil && lasted >= stableAfter
		if isTakenOver(err) { // unlike that of a SharedClient, this client ID belongs to one device
			err = fmt.Errorf("%w; do two devices run from copies of one card, or two agents from one data directory?", err)
		}
		l.setDisconnected(brokers[index], err, stable)
		if stable {
			pause = 0
		}
		if index == 0 && s != nil && lasted >= preferredStableAfter {
			moves = 0
		}
		switch {
		case errors.Is(err, errPreferredBack):
			index = 0
			moves++
			continue
		case errors.Is(err, errNoPeers):
			index = (index + 1) % len(brokers)
			moves++
			continue
		case isTakenOver(err):
			clock.Sleep(l.ctx, jitter(takenOverBackoff))
			continue
		case stable:
			index = 0
		default:
			index = (index + 1) % len(brokers)
		}
		if index == 0 {
			pause = nextBackoff(pause, min(l.cfg.pace().Stretch(maxBackoff), refusedBackoff))
			if isAbsent(err) {
				pause = min(pause, l.cfg.pace().Stretch(absentBackoff))
			}
			clock.Sleep(l.ctx, limitPause(jitter(pause), l.logins))
		}
	}
}

func isAbsent(err error) bool {
	if has[*net.DNSError](err) {
		return true
	}
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && failed.Op == "dial"
}

func isTakenOver(err error) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && r.code == codeTakenOver
}

func nextBackoff(last, limit time.Duration) time.Duration {
	return min(max(2*last, firstBackoff), limit)
}

// jitter returns a random duration between 0.5 d and 1.5 d. It spreads devices that started
// at the same time.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d+1) }

// session is one connection to a broker.
type session struct {
	*client
	link    *Link
	index   int      // of the broker in the configured list
	status  Status   // at the begin of the connection
	refused []string // subscriptions that the broker refused
}

// open connects to a broker and subscribes.
func (l *Link) open(index int) (*session, error) {
	url := l.cfg.Access.Brokers[index]
	s := &session{link: l, index: index, status: Status{Connected: true, Broker: url, MaxPacket: maxPacket, KeepAlive: l.cfg.KeepAlive}}
	packet := connectPacket(string(l.cfg.Self), l.cfg.KeepAlive)
	zero, expiry := uint32(0), uint32(willExpiry/time.Second)
	packet.WillMessage = &paho.WillMessage{Topic: l.topics.presence(l.cfg.Self), Payload: l.presence(presenceOffline), Retain: true}
	packet.WillProperties = &paho.WillProperties{WillDelayInterval: &zero, MessageExpiry: &expiry}
	var err error
	if s.client, err = l.connect(l.ctx, index, packet, l.handlePublication); err != nil {
		return nil, err
	}
	s.status.Local = s.conn.isLocal()
	if p := s.ack.Properties; p != nil {
		if p.MaximumPacketSize != nil {
			s.status.MaxPacket = int(min(*p.MaximumPacketSize, maxPacket))
		}
		if p.ServerKeepAlive != nil {
			s.status.KeepAlive = time.Duration(*p.ServerKeepAlive) * time.Second
		}
	}
	if s.status.MaxPacket < minPacket { // package comms could not split its messages
		s.close(0)
		return nil, fmt.Errorf("the broker accepts packets of %d bytes only, edgeraft needs %d", s.status.MaxPacket, minPacket)
	}
	if s.refused, err = s.subscribe(l.ctx, l.topics, l.cfg.Self); err != nil {
		s.close(0)
		return nil, err
	}
	return s, nil
}

// connect logs in at a broker, unless that broker has refused it a short time ago.
func (l *Link) connect(ctx context.Context, index int, packet *paho.Connect, received func(*client, *paho.Publish)) (c *client, err error) {
	err = l.logins[index].try(func() error {
		c, err = l.cfg.Access.connect(ctx, l.cfg.Access.Brokers[index], packet, received)
		return err
	})
	return c, err
}

// connectPacket asks for a session that ends with the connection. The broker keeps no packets for a
// disconnected device, because they would arrive too late.
func connectPacket(clientID string, keepAlive time.Duration) *paho.Connect {
	zero := uint32(0)
	return &paho.Connect{
		ClientID: clientID, CleanStart: true, KeepAlive: uint16(keepAlive / time.Second),
		Properties: &paho.ConnectProperties{SessionExpiryInterval: &zero},
	}
}

// serve runs the connection until it ends, and returns the reason. moves is the number of earlier
// moves to another broker.
func (s *session) serve(moves int) error {
	ctx, cancel := context.WithCancel(s.link.ctx)
	var wg sync.WaitGroup
	wg.Go(func() { s.test(ctx) })
	wg.Go(func() { s.write(ctx) })
	if len(s.link.cfg.Access.Brokers) > 1 {
		wg.Go(func() { s.detectNoPeers(ctx, movePause(s.link.cfg.pace().Stretch(peerTimeout), moves)) })
		wg.Go(func() { s.tryPreferred(ctx, movePause(s.link.cfg.preferredRetry, moves)) })
	}
	var err error
	select {
	case err = <-s.ended:
	case <-s.Done():
		err = errors.New("the connection ended")
		select { // the library may report the reason shortly after the end
		case err = <-s.ended:
		case <-time.After(packetTimeout / 4):
		}
	case <-s.link.ctx.Done():
		err = s.link.ctx.Err()
	}
	cancel()
	if s.link.ctx.Err() != nil || errors.Is(err, errNoPeers) || errors.Is(err, errPreferredBack) {
		s.clearPresence()
	}
	s.close(0)
	wg.Wait()
	return err
}

// clearPresence tells the other devices at this broker that this device leaves. The broker does not
// publish the will after a regular DISCONNECT.
func (s *session) clearPresence() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	// The library waits without ctx while another write is in progress.
	defer time.AfterFunc(closeTimeout, func() { s.conn.Close() }).Stop()
	_ = s.publish(ctx, &paho.Publish{Topic: s.link.topics.presence(s.link.cfg.Self), Retain: true}) // after an error the message stays; it is only a hint
}

// movePause returns a pause that doubles with each move to another broker.
func movePause(first time.Duration, moves int) time.Duration {
	return jitter(min(first<<min(moves, 10), max(first, maxMovePause)))
}

// test announces this device, and records what the broker does not allow.
func (s *session) test(ctx context.Context) {
	refused, silent, deaf, err := s.testRights(ctx, s.link.topics, s.link.cfg.Self, s.link.presence(presenceOnline))
	for _, operation := range append(s.refused, refused...) {
		s.link.addRefused(operation)
	}
	for _, topic := range silent {
		s.link.addRefused(fmt.Sprintf("to receive what is published to %s: it does not come back (access control of the broker?)", topic))
	}
	if deaf || len(s.refused) == 0 && slices.Contains(silent, s.link.topics.inbox(s.link.cfg.Self)) {
		s.end(errNoDelivery)
	}
	if err != nil && ctx.Err() == nil {
		s.link.cfg.Logger.Debug("the MQTT broker did not answer", "error", err)
	}
}

// detectNoPeers ends the session if no packet of a peer arrives for the timeout.
func (s *session) detectNoPeers(ctx context.Context, timeout time.Duration) {
	for silence := time.Duration(0); silence < timeout; {
		if !clock.Sleep(ctx, timeout-silence) {
			return
		}
		s.link.mu.Lock()
		silence = time.Since(s.link.lastHeard)
		s.link.mu.Unlock()
	}
	s.end(errNoPeers)
}

// tryPreferred tries the brokers that come before the one in use, and ends the session when one of
// them works. So all devices end at the same broker, even if each broker has enough devices to avoid
// the peer timeout. The trial has another client ID, because two URLs may lead to the same broker. A
// broker that refuses only this ID works, too.
func (s *session) tryPreferred(ctx context.Context, pause time.Duration) {
	for s.index > 0 && clock.Sleep(ctx, pause) {
		for index := range s.index {
			packet := connectPacket(string(testClientID()), MaxKeepAlive)
			c, err := s.link.connect(ctx, index, packet, func(*client, *paho.Publish) {})
			if refused, _ := errors.AsType[faultError](err); err != nil && refused.Fault != FaultClientID {
				continue
			}
			if c != nil {
				c.close(0)
			}
			s.link.logins[index] = refusedLogins{} // a refusal of the trial's ID must not hold up the real one
			s.end(errPreferredBack)
			return
		}
	}
}

// write publishes the packets in the queue until the connection ends.
func (s *session) write(ctx context.Context) {
	var batch bytes.Buffer
	for {
		select {
		case <-ctx.Done():
			return
		case x := <-s.link.queue:
			batch.Reset()
			s.appendPacket(&batch, x)
		}
		for len(s.link.queue) > 0 && batch.Len() < maxWrite {
			s.appendPacket(&batch, <-s.link.queue)
		}
		s.conn.Lock()
		_, err := s.conn.Write(batch.Bytes())
		s.conn.Unlock()
		if err != nil {
			s.end(fmt.Errorf("write: %w", err))
			return
		}
		s.pinger.PacketSent()
	}
}

// appendPacket appends a packet to batch. It drops a packet that waited for too long, and one that
// exceeds the limit of this broker. Such a packet was made for a broker with a higher limit.
func (s *session) appendPacket(batch *bytes.Buffer, x item) {
	if time.Since(x.at) > s.link.cfg.Expiry || publishOverhead(x.topic)+len(x.packet) > s.status.MaxPacket {
		return
	}
	expiry := uint32(min((s.link.cfg.Expiry+time.Second-1)/time.Second, math.MaxInt32)) // rounded up
	p := &packets.Publish{Topic: x.topic, Payload: x.packet, Properties: &packets.Properties{MessageExpiry: &expiry}}
	if _, err := p.WriteTo(batch); err != nil {
		s.link.cfg.Logger.Error("a packet could not be written", "error", err)
	}
}
