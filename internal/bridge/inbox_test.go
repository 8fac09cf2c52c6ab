package bridge

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

func TestRateOfRequests(t *testing.T) {
	var b bucket
	start := time.Now()
	for _, step := range []struct {
		at   time.Duration
		want int
	}{{0, requestBurst}, {time.Second, requestsPerSecond}, {time.Hour, requestBurst}} {
		taken := 0
		for range 2 * requestBurst {
			if now := start.Add(step.at); !b.take(now, false).After(now) {
				taken++
			}
		}
		if taken != step.want {
			t.Errorf("after %v: %d requests, want %d", step.at, taken, step.want)
		}
	}
}

func TestInboxIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: maxWaiting, 64 << 10: 16} {
		in := newInbox()
		r := &request{message: &mqttcomms.Message{Payload: make([]byte, size)}}
		for range 2 * maxWaiting {
			in.add(r)
		}
		if len(in.waiting) != want {
			t.Errorf("%d requests of %d bytes wait, want %d", len(in.waiting), size, want)
		}
		in.done(<-in.waiting)
		if !in.add(r) {
			t.Errorf("a finished request of %d bytes has left no room", size)
		}
	}
}

func TestWaitingRequestsKeepTheRate(t *testing.T) {
	var b bucket
	start := time.Now()
	var last time.Time
	for range requestBurst + 3*requestsPerSecond {
		last = b.take(start, true)
	}
	if got := last.Sub(start); got != 3*time.Second {
		t.Errorf("the last request is due after %v", got)
	}
}

// A broker that ignores the limit of the bridge must get a receipt for each request.
func TestInboxKeepsTheReceiptsOfItsOverflow(t *testing.T) {
	const sent = 3 * maxWaiting
	for size, want := range map[int]int{1: maxWaiting + reliableRoom, 64 << 10: 128, 1 << 20: reliableRoom} {
		in := newInbox()
		payload := make([]byte, size)
		for i := range sent {
			in.add(&request{message: &mqttcomms.Message{Payload: payload, Receipt: mqttcomms.Receipt(i + 1)}})
		}
		if len(in.waiting) != want || len(in.overflow) != sent-want {
			t.Errorf("%d bytes: %d requests and %d receipts wait, want %d and the rest", size, len(in.waiting), len(in.overflow), want)
		}
	}
}
