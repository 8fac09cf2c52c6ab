package app

import (
	"strings"
	"testing"
)

// A body stays unread until its bytes are free. Requests without a body are served meanwhile.
func TestBodiesWaitForRoom(t *testing.T) {
	const clients, size = 20, 64 << 10
	s := serve(t, limits{bodyBytes: 4 * size}, historyBytes)
	hold := make(chan struct{})
	s.node.hold = hold
	answers := make(chan answer, clients)
	for range clients {
		go func() { answers <- s.call("PUT", "/v1/kv/a?timeout=60s", strings.Repeat("x", size)) }()
	}
	for s.server.main.bodies.inUse() < 4*size {
		if got := s.call("GET", "/v1/kv?consistency=stale", ""); got.status != 200 {
			t.Fatalf("a read beside them: %+v", got)
		}
	}
	if got := s.call("PUT", "/v1/kv/b?timeout=1ms", "y"); got.status != 429 || got.code(t) != "too_many_requests" {
		t.Errorf("a body without the time to wait: %+v", got)
	}
	close(hold)
	for range clients {
		if got := <-answers; got.status != 200 {
			t.Errorf("a body that waited: %+v", got)
		}
	}
}

func TestLargeRelayedCallsTakeNoRoomFromChanges(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.server.main.relayed.tryTake(caller{}, maxRelayedBytes)
	const path = "/v1/locks/a/call?timeout=1ms"
	large := strings.Repeat("x", maxSmallBody+1)
	if got := s.call("POST", path, large); got.status != 429 {
		t.Errorf("a large call: %+v", got)
	}
	if got := s.call("POST", path, "x"); got.status == 429 {
		t.Errorf("a small call: %+v", got)
	}
	if got := s.call("PUT", "/v1/kv/a", large); got.status != 200 {
		t.Errorf("a change: %+v", got)
	}
}

// Lists and events share one limit and wait until enough bytes are free.
func TestAnswersWaitForRoom(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	_, events := s.lines("/v1/watch")
	all := s.server.budget.pieces.tryTake(caller{}, maxPiecesBytes)
	s.call("PUT", "/v1/kv/a", strings.Repeat("x", maxShortPart))
	if got := s.call("GET", "/v1/kv?timeout=1ms", ""); got.status != 429 || got.code(t) != "too_many_requests" {
		t.Errorf("a list without the time to wait: %+v", got)
	}
	all.free()
	if got := next(t, events); !strings.Contains(got, `"a"`) {
		t.Errorf("the event that waited: %q", got)
	}
	if got := s.call("GET", "/v1/kv", ""); got.status != 200 {
		t.Errorf("a list afterwards: %+v", got)
	}
}
