package bridge

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// A probe is repeated after probeEvery, because a busy broker drops messages at QoS 0.
const (
	probeEvery = time.Second
	maxProbes  = 8
)

// MQTT does not mark the last retained message, and no later message has to stay behind it (MQTT 5 §4.6). So a
// silence stands for the end of a listing. A message after it is still dealt with.
const (
	// listingSilence ends the first listing of the keys. Those that come later are published once more.
	listingSilence = 200 * time.Millisecond
	// positionTries is the number of such silences after which a new leader takes the position as absent.
	positionTries = 5
)

// probePause is the time after which the bridge checks again that it hears requests. A broker applies a new
// access control list to its open connections, and does not tell them.
const probePause = 20 * time.Second

// listingPause is the time after which the broker lists the keys again. It may drop any message at QoS 0, and at QoS 1
// the topics would compete with the requests for its queue.
const listingPause = 15 * time.Minute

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
	if s.position().guessed {
		if _, err := s.awaitPosition(ctx, positionTries, listingSilence); err != nil {
			return err
		}
	}
	if s.foreign.Take() {
		return errOtherCluster
	}
	s.adoptPosition()
	if err := s.publishState(ctx, false); err != nil {
		return err
	}
	if err := s.checkWildcards(ctx); err != nil {
		return err
	}
	// Without this subscription, the next refresh corrects a late will.
	_ = s.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: s.topics.state(), NoLocal: true, OnlyNew: true})
	if err := s.listKeys(ctx, echoKeys, listingSilence); err != nil {
		return err
	}
	return s.subscribeToRequests(ctx)
}

// subscribeToOwn subscribes to the position and the echoes. Each call has the broker send the position again.
func (s *session) subscribeToOwn(ctx context.Context) error {
	return s.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: s.topics.state() + "/+", MarkStored: true})
}

// awaitPosition reports whether the broker lists a position. It asks again after each pause.
func (s *session) awaitPosition(ctx context.Context, tries int, pause time.Duration) (bool, error) {
	for try := 0; try < tries && !s.positionListed.Load(); try++ {
		if err := s.subscribeToOwn(ctx); err != nil {
			return false, err
		}
		if _, err := awaitSignal(ctx, s.positionArrived, pause); err != nil {
			return false, err
		}
	}
	return s.positionListed.Load(), nil
}

// subscribeToKeys has the broker send the topics below kv/ to the mirror, again with each call.
func (s *session) subscribeToKeys(ctx context.Context) error {
	return s.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: s.topics.allKeys(), NoLocal: true, MarkStored: true})
}

// listKeys has the broker list the topics below kv/. It returns after a silence, or when all awaited topics have arrived.
func (s *session) listKeys(ctx context.Context, echo string, silence time.Duration) error {
	if err := s.subscribeToKeys(ctx); err != nil {
		return err
	}
	if err := s.awaitBacklog(ctx, s.topics.of(echo)); err != nil {
		return err
	}
	for {
		select {
		case <-s.mirror.arrived:
		case <-s.mirror.complete:
			return nil
		case <-time.After(silence):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitBacklog waits for an echo, so that a slow link does not pass for a silent broker. It may take any time,
// as long as topics arrive.
func (s *session) awaitBacklog(ctx context.Context, echo string) error {
	s.heard[echo].Take()
	for silent := 0; silent < maxProbes; silent++ {
		if err := s.broker.Ping(ctx, echo); err != nil {
			return err
		}
		heard, err := awaitSignal(ctx, s.heard[echo], probeEvery)
		if err != nil {
			return err
		}
		if heard {
			return nil
		}
		if s.mirror.arrived.Take() {
			silent = 0
		}
	}
	return fmt.Errorf("read %s: %w", echo, errDeaf)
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

// repeat calls step after each pause, until it fails or ctx ends.
func repeat(ctx context.Context, pause time.Duration, step func(context.Context) error) error {
	for {
		if !clock.Sleep(ctx, pause) {
			return ctx.Err()
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
}

// probe publishes to a topic until it is heard. Mosquitto accepts a forbidden subscription, so nothing
// else tells. An empty retained message is no request, and leaves nothing behind.
func (s *session) probe(ctx context.Context, topic string) error {
	s.heard[topic].Take()
	for range maxProbes {
		if err := s.broker.Publish(ctx, mqttcomms.Message{Topic: topic, Retain: true}); err != nil {
			return err
		}
		done, err := awaitSignal(ctx, s.heard[topic], probeEvery)
		if err != nil {
			return err
		}
		if done {
			return nil
		}
		if level, _ := s.topics.split(topic); level != levelBridge && s.inbox.busy() {
			return nil // the probe may wait behind the requests, so a later one has to tell
		}
	}
	return fmt.Errorf("read %s: %w", topic, errDeaf)
}

// awaitSignal is Take with a time to wait.
func awaitSignal(ctx context.Context, s wakeup.Signal, within time.Duration) (bool, error) {
	select {
	case <-s:
		return true, nil
	case <-time.After(within):
		return false, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}
