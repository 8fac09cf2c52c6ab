package runner

import (
	"testing"
	"time"
)

func TestALateRunKeepsTheSchedule(t *testing.T) {
	const h = time.Hour
	for name, c := range map[string]struct{ waited, took, want time.Duration }{
		"on time":                  {0, h, 23 * h},
		"after a takeover":         {5 * h, h, 18 * h},
		"after two days of outage": {53 * h, h, 18 * h},
		"longer than the interval": {0, 25 * h, time.Second},
	} {
		if got := untilNextRun(24*h, c.waited, c.took); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
