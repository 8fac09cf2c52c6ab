package comms

import (
	"testing"
	"time"
)

func TestOnlyLastingLossIsReported(t *testing.T) {
	var m lossMeter
	now := time.Now()
	for _, phase := range []struct {
		name    string
		lasts   time.Duration
		skipped []int // repeated
		lossy   bool
	}{
		{"reordering", 3 * time.Minute, []int{1, -1}, false},
		{"outages", 3 * time.Minute, []int{20, 0, 0, 0, 0, 0, 0, 0}, false},
		{"the first seconds of loss", 20 * time.Second, []int{1, 0, 0, 0}, false},
		{"a fifth is lost", 80 * time.Second, []int{1, 0, 0, 0}, true},
		{"a good moment", 20 * time.Second, []int{0}, true},
		{"repaired", 80 * time.Second, []int{0}, false},
	} {
		const heartbeat = 500 * time.Millisecond
		for i := range int(phase.lasts / heartbeat) {
			now = now.Add(heartbeat)
			m.record(phase.skipped[i%len(phase.skipped)], now)
		}
		if got := m.lasting(now); (got > 0) != phase.lossy || got > 25 {
			t.Errorf("%s: a loss of %d %%", phase.name, got)
		}
	}
}
