package comms

import (
	"errors"
	"maps"
	"testing"
	"time"
)

func TestCounters(t *testing.T) {
	var c counters
	now := time.Now()
	c.sent(1, 100)
	c.received(50)
	c.drop(dropForged)
	c.drop(dropReadFailed)
	bad := errors.New("wrong key")
	c.recordStranger("10.0.0.1:7521", bad, now)
	got := c.totals(now.Add(time.Second))
	if got.SentPackets != 1 || got.SentBytes != 100 || got.ReceivedPackets != 1 || got.ReceivedBytes != 50 ||
		!maps.Equal(got.Dropped, map[string]uint64{"forged_sender": 1, "read_failed": 1}) {
		t.Errorf("%+v", got)
	}
	if s := got.LastStranger; s != (Stranger{"10.0.0.1:7521", bad, time.Second}) {
		t.Errorf("%+v", s)
	}
}

func TestMayLog(t *testing.T) {
	var c counters
	now := time.Now()
	for i, want := range []struct {
		topic int
		after time.Duration
		may   bool
	}{{0, 0, true}, {0, logPause - 1, false}, {1, logPause - 1, true}, {0, logPause, true}, {0, 2*logPause - 1, false}} {
		if got := c.mayLog(want.topic, now.Add(want.after)); got != want.may {
			t.Errorf("line %d: %v", i, got)
		}
	}
}
