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
		{name: "reordering", lasts: 3 * time.Minute, skipped: []int{1, -1}, lossy: false},
		{name: "outages", lasts: 3 * time.Minute, skipped: []int{20, 0, 0, 0, 0, 0, 0, 0}, lossy: false},
		{name: "the first seconds of loss", lasts: 20 * time.Second, skipped: []int{1, 0, 0, 0}, lossy: false},
		{name: "a fifth is lost", lasts: 80 * time.Second, skipped: []int{1, 0, 0, 0}, lossy: true},
		{name: "a good moment", lasts: 20 * time.Second, skipped: []int{0}, lossy: true},
		{name: "repaired", lasts: 80 * time.Second, skipped: []int{0}, lossy: false},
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
