package agent

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
)

func TestObstaclesToAShortLease(t *testing.T) {
	const level = lock.LevelLeases
	for facts, want := range map[leaseFacts]string{
		{level: level, fsync: 100 * time.Millisecond}: "",
		{level: level - 1}:                 "not all members know short leases",
		{level: level, mqtt: true}:         "it reaches a voter through MQTT",
		{level: level, wireless: "wlan0"}:  "it uses Wi-Fi (wlan0)",
		{level: level, fsync: time.Second}: "its card needs 1s for a write",
	} {
		if got := facts.obstacle(); got != want {
			t.Errorf("%+v: %q", facts, got)
		}
	}
}
