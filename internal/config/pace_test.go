package config

import (
	"fmt"
	"testing"
)

func TestDefaultsFollowTheHeartbeat(t *testing.T) {
	for text, want := range map[string]string{
		``:                           "3s 2s 10m0s",
		`timing.heartbeat = "100ms"`: "1.2s 2s 10m0s",
		`timing.heartbeat = "30s"`:   "1m30s 1m0s 10m0s",
		`timing.heartbeat = "1m"`:    "3m0s 2m0s 12m0s",
		`timing = {heartbeat = "30s", election = "1m"}`: "1m0s 1m0s 10m0s",
	} {
		file := writeConfig(t, "transports = ['mqtt']\nmqtt.brokers = ['mqtt://b']\n"+text)
		c, _, err := Load(Source{Host: userHost(t), File: file})
		if got := fmt.Sprint(c.Timing.Election, c.KeepAlive(), c.DeadAfter); got != want || err != nil {
			t.Errorf("%s: election, keep-alive and dead_after are %s (%v), want %s", text, got, err, want)
		}
	}
}
