package app

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
)

func TestSubscriptionHoldsTheProducerBack(t *testing.T) {
	s := newSensor(t, lock.KnownLevel())
	s.program.expect("POST /v1/queues/q/subscribe", 403, "main socket")
	subscribe := &request{name: "q"}
	_, err := s.socket.server.queues.subscribe(t.Context(), subscribe)
	s.must(err)
	large := "POST /v1/propose " + strings.Repeat("x", 60_000)
	for s.program.call("GET", "/v1/propose/room?commands=1&bytes=60000", "").status == 200 {
		s.program.expect(large, 200, "index")
	}
	s.program.expect(large, 507, "queue unsubscribe q")
	s.program.expect(large, 507, "another Idempotency-Key", "Idempotency-Key: k")
	s.program.expect(`POST /v1/propose/batch {"values":[{"value":"a"},{"value":"`+large[20:]+`"}]}`, 507, "queue_full")

	written := s.index
	s.program.expect("GET /v1/propose/room?commands=1&bytes=60000&wait=10ms", 507, "the subscription q is full")
	if s.index != written {
		t.Error("the wait for room has written to the log")
	}
	s.program.expect("POST /v1/queues/q/drop?state=waiting", 200, "count")
	s.program.expect(large, 200, "index")
}

func TestJobsForASubscribedQueueStayInTheOutboxWithoutWrites(t *testing.T) {
	s := newSensor(t, lock.KnownLevel())
	s.hear(false)
	s.put(inOutbox, "a")
	_, err := s.socket.server.queues.subscribe(t.Context(), &request{name: "q"})
	s.must(err)
	s.hear(true)
	written := s.index
	s.drain()
	if outbox := s.socket.server.DescribeOutbox(); s.index != written || !strings.Contains(outbox.Queues[0].Obstacle.Message, "subscribed") {
		t.Errorf("after %d entries the outbox is %+v", s.index-written, outbox)
	}
	s.program.expect("POST /v1/queues/q/put b", 409, "another queue")
}
