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
			if b.take(start.Add(step.at)) {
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
