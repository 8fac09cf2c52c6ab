package format

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                                 "0s",
		123456 * 1000:                     "120ms",
		61 * time.Second:                  "1m1s",
		3 * time.Hour:                     "3h0m",
		-90 * time.Minute:                 "-1h30m",
		47*time.Hour + 59*time.Minute:     "47h59m",
		50 * time.Hour:                    "2 days",
		-729 * day:                        "-729 days",
		497876*time.Hour + 42*time.Minute: "56 years",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}

func TestClock(t *testing.T) {
	now := time.Date(2026, 12, 17, 9, 0, 0, 0, time.Local)
	for want, ago := range map[string]time.Duration{"08:59": time.Minute, "16 Dec 21:00": 12 * time.Hour, "2025-12-17": 365 * 24 * time.Hour} {
		if got := Clock(now.Add(-ago), now); got != want {
			t.Errorf("%v ago: %q, want %q", ago, got, want)
		}
	}
}
