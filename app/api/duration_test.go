package api

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30s": 30 * time.Second, "60": time.Minute, "1.5": 1500 * time.Millisecond, "0": 0, "-1": -time.Second,
		"1d": 24 * time.Hour, "0.5d": 12 * time.Hour, "1h30m": 90 * time.Minute, "250ms": 250 * time.Millisecond,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%q: %v, want %v; %v", text, got, want, err)
		}
	}
	for _, text := range []string{"", "d", "1x", "d1", "soon", "-", "1h1", "99999d0", "200000d"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}
