package agent

import (
	"testing"
	"time"
)

func TestObstaclesToAShortLease(t *testing.T) {
	for facts, want := range map[leaseFacts]string{
		{fsync: 100 * time.Millisecond}: "",
		{mqtt: true}:                    "it reaches a voter through MQTT",
		{wireless: "wlan0"}:             "it uses Wi-Fi (wlan0)",
		{fsync: time.Second}:            "its card needs 1s for a write",
	} {
		if got := facts.obstacle(); got != want {
			t.Errorf("%+v: %q", facts, got)
		}
	}
}
