package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// roundPause is the least time between two comparisons of all topics with the keys.
	roundPause = time.Second
	// maxTooLarge is the number of keys that the finding remembers as too large for the broker.
	maxTooLarge = 64
)

var errDisturbed = errors.New("another client has published to the topic of a key")

// keyPublisher makes the topics below kv/ equal to the keys.
type keyPublisher struct {
	*session
	tooLarge map[string]error // by topic
	compared bool             // the first comparison is over
	repaired bool             // the first comparison has published a value
}

// publishKeys compares all topics with the keys, and then publishes each change. It begins again when it
// has lost track of the keys or of the topics.
func (s *session) publishKeys(ctx context.Context) error {
	p := &keyPublisher{session: s}
	for {
		pause := time.After(roundPause)
		watchErr, err := p.round(ctx)
		if err != nil {
			return err
		}
		if !errors.Is(watchErr, errDisturbed) {
			s.cfg.Log.Debug("the bridge reads all keys again", "reason", watchErr)
			p.tell(ctx, false)
		}
		select {
		case <-pause:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// round follows one watch. err is a failure of the broker.
func (p *keyPublisher) round(ctx context.Context) (watchErr, err error) {
	watchCtx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	p.mirror.beginRound()
	p.tooLarge = map[string]error{}
	options := client.WatchOptions{Current: true}
	switch len(p.cfg.Read) {
	case 0:
		options.Prefix = "\x00" // no key has a NUL
	case 1:
		options.Prefix = p.cfg.Read[0]
	}
	watchErr = p.agent.Watch(watchCtx, options, func(e api.Event) error {
		switch {
		case e.Kind == api.KindCurrent:
			err = p.finishComparison(ctx)
			go p.stopWhenDisturbed(watchCtx, stop)
		case p.cfg.reads(e.Key):
			err = p.publishEvent(ctx, e)
		}
		return err
	})
	if cause := context.Cause(watchCtx); cause != nil {
		watchErr = cause
	}
	return watchErr, err
}

// stopWhenDisturbed lets changes flow for roundPause, even if a client publishes to kv/ all the time.
func (p *keyPublisher) stopWhenDisturbed(ctx context.Context, stop context.CancelCauseFunc) {
	if !clock.Sleep(ctx, roundPause) {
		return
	}
	select {
	case <-p.mirror.disturbed:
		stop(errDisturbed)
	case <-p.mirror.complete: // the next round ends the finding of partialListing
		stop(errDisturbed)
	case <-ctx.Done():
	}
}

func (p *keyPublisher) publishEvent(ctx context.Context, e api.Event) error {
	var value []byte
	if e.Value != nil || e.ValueBase64 != nil {
		var err error
		if value, err = e.Data(); err != nil {
			return fmt.Errorf("read the key %q: %w", e.Key, err)
		}
	}
	topic := p.topics.key(e.Key)
	differs := p.mirror.set(topic, value)
	switch {
	case e.Kind != api.KindPresent:
		defer p.report()
	case differs:
		p.repaired = !p.compared
	default:
		return nil
	}
	return p.publish(ctx, topic, value)
}

// publish clears the topic for an empty value, and for one that the broker does not take: the value
// before must not stay there.
func (p *keyPublisher) publish(ctx context.Context, topic string, value []byte) error {
	delete(p.tooLarge, topic)
	err := p.broker.Publish(ctx, mqttcomms.Message{Topic: topic, Payload: value, Retain: true})
	if !errors.Is(err, mqttcomms.ErrTooLarge) || len(value) == 0 {
		return err
	}
	p.tally.addUnpublished()
	if len(p.tooLarge) < maxTooLarge {
		p.tooLarge[topic] = err
	}
	p.mirror.set(topic, nil)
	return p.broker.Publish(ctx, mqttcomms.Message{Topic: topic, Retain: true})
}

// finishComparison clears the topics without a key. Only the first comparison, and a newly listed topic without a key,
// lead to another listing. A late value does not, or a slow broker would keep the bridge listing.
func (p *keyPublisher) finishComparison(ctx context.Context) error {
	strays, news := p.mirror.strays()
	for _, topic := range strays {
		p.mirror.set(topic, nil)
		if err := p.broker.Publish(ctx, mqttcomms.Message{Topic: topic, Retain: true}); err != nil {
			return err
		}
	}
	if p.repaired || news {
		if err := p.checkListing(ctx); err != nil {
			return err
		}
	}
	if !p.compared {
		if err := p.checkEmptyPrefixes(ctx); err != nil {
			return err
		}
	}
	p.compared = true
	p.repaired = false
	p.report()
	p.tell(ctx, true)
	return nil
}

// report updates the status.
func (p *keyPublisher) report() {
	p.tally.setKeys(p.mirror.size())
	var first string
	for topic := range p.tooLarge {
		if first == "" || topic < first {
			first = topic
		}
	}
	p.trouble.report(cmp.Or(p.tooLarge[first], p.partialListing(), p.downgrade()), true)
}

func (p *keyPublisher) tell(ctx context.Context, inSync bool) {
	select {
	case p.inSync <- inSync:
	case <-ctx.Done():
	}
}
