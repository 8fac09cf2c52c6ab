package bridge

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// "online" and the position expire at the broker, which sends no will after its own power cut.
	liveExpiry  = 25 * time.Second
	liveRefresh = 10 * time.Second
)

var (
	errDeaf         = errors.New("the broker delivers nothing from this topic to the bridge (access control of the broker?)")
	errNoListing    = errors.New("the broker sends no retained messages to a subscription with a wildcard, so deleted keys would stay there; use another one, such as Mosquitto 2")
	errDowngraded   = errors.New("the broker gives the bridge requests only at QoS 0, so they are lost when the leader changes; allow it QoS 1")
	errOtherCluster = errors.New("another cluster of the same name bridges at this broker; give one of them another name (setting cluster)")
)

// session is one connection to the broker.
type session struct {
	*Bridge
	term     *term
	broker   *mqttcomms.Connection
	mirror   *mirror
	inbox    *inbox
	heard    map[string]wakeup.Signal // by the topic of a probe: the broker has delivered a message from there
	foreign  wakeup.Signal            // the position at the broker belongs to another cluster
	inSync   chan bool                // whether the topics equal the keys
	advanced wakeup.Signal            // a command was published
	willSeen wakeup.Signal            // the broker has published the will of an earlier connection

	positionListed  atomic.Bool   // the broker has sent a retained position
	positionArrived wakeup.Signal // set with positionListed

	wasOnline bool // set by announce

	mu    sync.Mutex // guards found, and term.commands while serve runs
	found *position  // at the broker
}

func newSession(b *Bridge, t *term) *session {
	s := &session{
		Bridge: b, term: t, mirror: newMirror(), inbox: newInbox(), heard: map[string]wakeup.Signal{}, foreign: wakeup.New(),
		inSync: make(chan bool), advanced: wakeup.New(), willSeen: wakeup.New(), positionArrived: wakeup.New(),
	}
	own := []string{s.topics.of(echoPosition), s.topics.of(echoKeys), s.topics.of(echoCheck)}
	for _, topic := range slices.Concat(own, s.requestProbes(requestLevels...), s.prefixProbes()) {
		s.heard[topic] = wakeup.New()
	}
	return s
}

// receive gets each message from the broker.
func (s *session) receive(m *mqttcomms.Message) {
	if heard, isProbed := s.heard[m.Topic]; isProbed {
		heard.Wake()
	}
	switch level, _ := s.topics.split(m.Topic); level {
	case levelKeys:
		s.mirror.found(m)
	case levelSet, levelDelete, levelPropose:
		s.admit(m)
		return
	case levelBridge:
		s.receiveOwn(m)
	}
	if m.Receipt != 0 { // a broker may add subscriptions of its own (MQTT 5 §4.5)
		s.inbox.add(&request{message: &mqttcomms.Message{Receipt: m.Receipt}})
	}
}

func (s *session) receiveOwn(m *mqttcomms.Message) {
	switch m.Topic {
	case s.topics.state():
		if string(m.Payload) == api.BridgeOffline {
			s.willSeen.Wake()
		}
	case s.topics.position():
		s.receivePosition(m.Payload)
		if m.Retain {
			s.positionListed.Store(true)
			s.positionArrived.Wake()
		}
	}
}

func (s *session) receivePosition(payload []byte) {
	var at position
	switch {
	case json.Unmarshal(payload, &at) != nil || at.Cluster == "":
	case at.Cluster != s.term.cluster:
		s.foreign.Wake()
	default:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.found = &at
	}
}

// downgrade returns an error if requests of clients may lose their QoS on the way to the bridge.
func (s *session) downgrade() error {
	if s.broker.Downgraded() && len(s.requestProbes(requestLevels...)) > 0 {
		return errDowngraded
	}
	return nil
}

// serve runs the connection until it fails or ctx ends, and returns the reason.
func (s *session) serve(ctx context.Context) error {
	defer s.tally.setOnline(false)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		select {
		case err := <-s.broker.Ended():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	group.Go(func() error { return s.answerRequests(ctx) })
	group.Go(func() error { return s.acknowledgeOverflow(ctx) })
	group.Go(func() error {
		if err := s.begin(ctx); err != nil {
			return err
		}
		group.Go(func() error { return s.publishKeys(ctx) })
		group.Go(func() error { return repeat(ctx, probePause, s.probeRequests) })
		group.Go(func() error { return repeat(ctx, listingPause, s.subscribeToKeys) })
		if s.cfg.Propose {
			group.Go(func() error { return s.publishCommands(ctx) })
		}
		return s.announce(ctx)
	})
	err := group.Wait()
	select {
	case err = <-s.broker.Ended(): // the broker's own reason is more exact than a failed call
	default:
	}
	return err
}

// announce keeps the state of the bridge and the position of the commands at the broker.
func (s *session) announce(ctx context.Context) error {
	refresh := time.NewTicker(liveRefresh)
	defer refresh.Stop()
	online := false
	for {
		var err error
		select {
		case now := <-s.inSync:
			if now != online {
				online = now
				err = s.publishState(ctx, online)
			}
		case <-refresh.C:
			err = s.publishState(ctx, online)
		case <-s.willSeen:
			if online {
				err = s.publishState(ctx, online)
			}
		case <-s.advanced:
			err = s.publishPosition(ctx)
		case <-s.foreign: // both clusters have begun at the same time
			err = errOtherCluster
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
}

func (s *session) publishState(ctx context.Context, online bool) error {
	if err := s.publishPosition(ctx); err != nil {
		return err
	}
	state := mqttcomms.Message{Topic: s.topics.state(), Payload: []byte("offline"), Retain: true}
	if online {
		state.Payload = []byte("online")
		state.Expiry = liveExpiry
		s.wasOnline = true
	}
	s.tally.setOnline(online)
	return s.broker.Publish(ctx, state)
}
