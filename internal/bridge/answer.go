package bridge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// response is the message at a response topic.
type response struct {
	Index uint64           `json:"index,omitempty"`
	Error *api.ErrorDetail `json:"error,omitempty"`
}

// admit queues a message from a topic for requests. It never blocks.
func (s *session) admit(m *mqttcomms.Message) {
	r := readRequest(&s.cfg, m)
	if r.level == "" {
		s.inbox.add(r) // for its acknowledgement
		return
	}
	s.tally.addRequest()
	if r.refusal == nil && s.inbox.hasRoom(r) {
		s.pace(r, time.Now())
	}
	if r.refusal != nil {
		m.Payload = nil
	}
	switch {
	case r.refusal != nil && !r.respond && !r.reliable():
		s.countRefusal(r, r.refusal)
	case !s.inbox.add(r):
		s.countRefusal(r, refuse(api.CodeTooMany, "too many requests wait for the cluster; send more slowly"))
	}
}

// pace applies the rate. A request at QoS 1 waits for its turn, and so makes the broker keep the next ones.
func (s *session) pace(r *request, now time.Time) {
	due := s.inbox.rate.take(now, r.reliable())
	switch {
	case !due.After(now):
	case r.reliable():
		r.due = due
		s.tally.addDelayed()
	default:
		r.refusal = refuse(api.CodeTooMany, "the bridge takes %d requests a second; send more slowly, or with QoS 1", requestsPerSecond)
	}
}

func (s *session) countRefusal(r *request, why *api.ErrorDetail) {
	s.tally.addRefused(why.Code, fmt.Sprintf("%.200q: %s", r.message.Topic, why.Message))
}

// answerRequests carries out the requests one after the other, so that the last one for a key wins.
func (s *session) answerRequests(ctx context.Context) error {
	for {
		select {
		case r := <-s.inbox.waiting:
			if err := s.answer(ctx, r); err != nil {
				return err
			}
			s.inbox.done(r)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// acknowledgeOverflow ends the requests that found no room. The broker would otherwise count them against
// its limit for ever, and give them to the next leader.
func (s *session) acknowledgeOverflow(ctx context.Context) error {
	for {
		select {
		case receipt := <-s.inbox.overflow:
			if err := s.broker.Ack(receipt); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// answer acknowledges a request only when it has an answer. So the broker gives the next leader what
// this one could not finish.
func (s *session) answer(ctx context.Context, r *request) error {
	if wait := time.Until(r.due); wait > 0 {
		if !clock.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
	result := response{Error: r.refusal}
	if r.level != "" && r.refusal == nil {
		var err error
		result.Index, err = s.commit(ctx, r)
		if refused, ok := errors.AsType[*client.Error](err); ok && !endsTerm(refused.Code) {
			result.Error = inTermsOfMQTT(refused.ErrorDetail)
		} else if err != nil {
			return fmt.Errorf("carry out a request: %w", err)
		}
	}
	// A plain client that deletes an absent key has what it wants.
	if result.Error != nil && result.Error.Code != api.CodeNotFound {
		s.countRefusal(r, result.Error)
	}
	if r.respond {
		s.respond(ctx, r, result)
	}
	if ctx.Err() != nil && r.respond {
		return ctx.Err() // the response may be missing
	}
	return s.broker.Ack(r.message.Receipt)
}

// inTermsOfMQTT replaces the name of the socket's header in an error.
func inTermsOfMQTT(e api.ErrorDetail) *api.ErrorDetail {
	if e.Code == api.CodeKeyReused {
		e.Message = "this correlation data was used for another value; give each request new data"
	}
	return &e
}

// endsTerm reports whether an error means that another device should get the request.
func endsTerm(code string) bool {
	return code == api.CodeNoLeader || code == api.CodeStopping || code == api.CodeRemoved
}

// commit returns the index of the change. Only correlation data gets an idempotency key: the table of
// those takes up to 12 MiB on every device.
func (s *session) commit(ctx context.Context, r *request) (uint64, error) {
	ctx = client.WithoutFence(ctx) // a program may run its embedded agent with the context of held.Lock
	agent := s.agent.WithKey(client.Key{Text: r.idempotencyKey()})
	switch r.level {
	case levelSet:
		return agent.Put(ctx, r.key, r.message.Payload, client.PutOptions{})
	case levelDelete:
		return agent.Delete(ctx, r.key, client.DeleteOptions{})
	}
	applied, err := agent.Propose(ctx, r.message.Payload)
	return applied.Index, err
}

// respond does not fail, because the client has chosen the topic, which the broker may forbid.
func (s *session) respond(ctx context.Context, r *request, result response) {
	err := s.broker.Publish(ctx, mqttcomms.Message{Topic: r.message.ResponseTopic, Payload: toJSON(result), Correlation: r.message.Correlation})
	if err != nil && ctx.Err() == nil {
		s.tally.addUnanswered(fmt.Sprintf("%.200q got no response: %.300v", r.message.Topic, err))
	}
}
