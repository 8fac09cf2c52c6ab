package bridge

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

// The bridge clears the topic of a key that was deleted in a gap only if the broker lists that topic. These
// checks find the brokers that do not.

// checkWildcards tells an empty listing from a broker that lists nothing for a wildcard, such as RabbitMQ 4.2.
// The position is a retained message that must be there.
func (s *session) checkWildcards(ctx context.Context) error {
	heard := s.heard[s.topics.position()]
	heard.take() // it was heard as it was published, before the echo of the listing
	for range maxProbes {
		if err := s.subscribeToOwn(ctx); err != nil {
			return err
		}
		if done, err := heard.await(ctx, probeEvery); done || err != nil {
			return err
		}
	}
	return errNoListing
}

// checkListing reads the topics back after a repair. A broker that lists only some of its topics, or none,
// would keep those of keys that were deleted in a gap. If it lists further ones now, the next round
// clears them, and checks again.
func (p *keyPublisher) checkListing(ctx context.Context) error {
	topics := p.mirror.size()
	if p.checked || !p.repaired {
		return nil
	}
	listed, err := p.listKeys(ctx, echoCheck)
	p.checked = p.mirror.size() == topics && listed >= topics
	p.partial = nil
	switch {
	case err != nil:
		return err
	case listed == 0 && topics > 0:
		return fmt.Errorf("read %s: %w", p.topics.allKeys(), errDeaf)
	case listed < topics:
		p.partial = fmt.Errorf("the broker lists only %d of %d keys, so deleted ones may stay there; let it queue more messages (Mosquitto: max_queued_messages)", listed, topics)
	}
	return nil
}

// checkEmptyPrefixes proves the right to read below the prefixes without a key, where checkListing has nothing to
// read back. The probe tells clients the truth: the prefix itself is no key.
func (p *keyPublisher) checkEmptyPrefixes(ctx context.Context) error {
	if p.probed {
		return nil
	}
	for _, topic := range p.prefixProbes() {
		if p.mirror.hasPrefix(topic) {
			continue
		}
		// The subscription to all keys leaves out the bridge's own messages.
		if err := p.broker.Subscribe(ctx, mqttcomms.Subscription{Filter: topic, OnlyNew: true}); err != nil {
			return err
		}
		if err := p.probe(ctx, topic); err != nil {
			return err
		}
		if err := p.broker.Unsubscribe(ctx, topic); err != nil {
			return err
		}
	}
	p.probed = true
	return nil
}

// prefixProbes returns the topic of each prefix whose keys appear at the broker.
func (s *session) prefixProbes() (topics []string) {
	for _, prefix := range s.cfg.Read {
		topics = append(topics, s.topics.key(prefix))
	}
	return topics
}
