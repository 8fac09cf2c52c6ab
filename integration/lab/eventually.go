package lab

import (
	"testing"
	"time"
)

// pollInterval is the time between two checks of Eventually.
const pollInterval = 50 * time.Millisecond

// Eventually calls ready until it returns nil. After the time within, it fails the test with the last
// error. That time only ends a test that hangs; it is no assertion about speed.
func Eventually(t testing.TB, what string, within time.Duration, ready func() error) {
	t.Helper()
	deadline := time.NewTimer(within)
	defer deadline.Stop()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		err := ready()
		if err == nil {
			return
		}
		select {
		case <-tick.C:
		case <-deadline.C:
			t.Fatalf("not within %v: %s: %v", within, what, err)
		}
	}
}
