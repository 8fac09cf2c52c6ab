package bridge

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

// A probe is repeated after probeEvery, because a busy broker drops messages at QoS 0.
const (
	probeEvery = time.Second
	maxProbes  = 8
)

// probePause is the time after which the bridge checks again that it hears requests. A broker applies a new
// access control list to its open connections, and does not tell them.
const probePause = 20 * time.Second

var requestLevels = []string{levelSet, levelDelete, levelPropose}

// begin reads what the broker has retained, and subscribes to the requests.
func (s *session) begin(ctx context.Context) error {
	// The position comes first and alone. A connection that closes with unread messages is reset, and the
	// broker would publish the will over the state of the other cluster.
	if err := s.subscribeToOwn(ctx); err != nil {
		return err
	}
	if err := s.probe(ctx, s.topics.of(echoPosition)); err != nil {
		return err
	}
	if s.foreign.take() {
		return errOtherCluster
	}
	s.adoptPosition()
	if err := s.publishState(ctx, false); err != nil {
		return err
	}
	listed, err := s.listKeys(ctx, echoKeys)
	if err == nil && listed == 0 {
		err = s.checkWildcards(ctx)
	}
	if err != nil {
		return err
	}
	return s.subscribeToRequests(ctx)
}

// subscribeToOwn subscribes to the position and the echoes. Each call has the broker send the position again.
func (s *session) subscribeToOwn(ctx context.Context) error {
	return s.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: s.topics.state() + "/+"})
}

// listKeys reads the topics below kv/ into the mirror, and returns their number. MQTT does not mark the
// last retained message, but an echo arrives after it. A slow link may take any time, as long as topics arrive.
func (s *session) listKeys(ctx context.Context, echo string) (int, error) {
	s.mirror.setListing(true)
	defer s.mirror.setListing(false)
	if err := s.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: s.topics.allKeys(), NoLocal: true}); err != nil {
		return 0, err
	}
	for silent := 0; silent < maxProbes; silent++ {
		before := s.mirror.listedCount()
		if err := s.broker.Ping(ctx, s.topics.of(echo)); err != nil {
			return 0, err
		}
		if heard, err := s.heard[s.topics.of(echo)].await(ctx, probeEvery); heard || err != nil {
			return s.mirror.listedCount(), err
		}
		if s.mirror.listedCount() > before {
			silent = 0
		}
	}
	return 0, fmt.Errorf("read %s: %w", s.topics.of(echo), errDeaf)
}

// subscribeToRequests also subscribes to what the rules forbid, so that its senders get an error.
func (s *session) subscribeToRequests(ctx context.Context) error {
	for _, level := range requestLevels {
		filter := s.topics.of(level)
		if level != levelPropose {
			filter += "/#"
		}
		err := s.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: filter, Reliable: true, OnlyNew: true})
		if err != nil && len(s.requestProbes(level)) > 0 {
			return err
		}
	}
	return s.probeRequests(ctx)
}

// requestProbes returns a topic for each kind of request that the rules allow at these levels.
func (s *session) requestProbes(levels ...string) (topics []string) {
	for _, level := range levels {
		if level != levelPropose {
			for _, prefix := range s.cfg.Write {
				topics = append(topics, s.topics.of(level)+"/"+escape(prefix))
			}
		} else if s.cfg.Propose {
			topics = append(topics, s.topics.of(level))
		}
	}
	return topics
}

func (s *session) probeRequests(ctx context.Context) error {
	for _, topic := range s.requestProbes(requestLevels...) {
		if err := s.probe(ctx, topic); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) keepProbing(ctx context.Context) error {
	for {
		if err := sleep(ctx, probePause); err != nil {
			return err
		}
		if err := s.probeRequests(ctx); err != nil {
			return err
		}
	}
}

// probe publishes to a topic until it is heard. Mosquitto accepts a forbidden subscription, so nothing
// else tells. An empty retained message is no request, and leaves nothing behind.
func (s *session) probe(ctx context.Context, topic string) error {
	s.heard[topic].take()
	for range maxProbes {
		if err := s.broker.Publish(ctx, mqttcomms.Message{Topic: topic, Retain: true}); err != nil {
			return err
		}
		if done, err := s.heard[topic].await(ctx, probeEvery); done || err != nil {
			return err
		}
		if level, _ := s.topics.split(topic); level != levelBridge && s.inbox.busy() {
			return nil // the probe may wait behind the requests, so a later one has to tell
		}
	}
	return fmt.Errorf("read %s: %w", topic, errDeaf)
}
