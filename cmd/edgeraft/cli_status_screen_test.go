package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestStatusScreenShowsServices(t *testing.T) {
	s := api.Status{
		Members: []api.Member{{ID: "aaaa", Name: "pi", State: "alive"}, {ID: "bbbb", Name: "pi", State: "alive", Drained: true}},
		Locks:   []api.Lock{{Name: "redis", State: api.LockHeld, Owner: "aaaa", Address: "192.168.1.5"}},
		Services: []api.Service{
			{Name: "redis", State: api.ServiceFailing, Detail: "exit code 1", Device: "aaaa", DeviceName: "pi (aaaa)", Pinned: true,
				Standbys: []api.Standby{{DeviceName: "pi (bbbb)", Reason: "the device is drained"}}},
			{Name: "wiki", State: api.ServiceStopped, Standbys: []api.Standby{{DeviceName: "pi (aaaa)", Ready: true}}},
		},
		Findings: slices.Repeat([]api.Finding{{Code: "service_failing", Service: "redis", Text: "redis is failing."}}, 100),
	}
	const want = `
And 97 more about services.
  $ edgeraft service status

DEVICE     STATE       SINCE
pi (aaaa)  alive
pi (bbbb)  alive       (drained)

SERVICE  STATE            DEVICE     SINCE  ADDRESS      READY
redis    failing, pinned  pi (aaaa)  02:27  192.168.1.5  -
  exit code 1
  pi (bbbb) is not ready: the device is drained
wiki     stopped          -          -      -            pi (aaaa)
`
	var screen strings.Builder
	printStatus(&screen, s, time.Date(2026, 12, 17, 2, 27, 0, 0, time.Local), 80)
	if !strings.Contains(screen.String(), want) {
		t.Errorf("got\n%s\nwant in it%s", &screen, want)
	}
}

// An offline bridge does not know the keys at the broker, and "keys: 0" would read like a loss.
func TestBridgeSummaryCountsKeysOnlyWhileOnline(t *testing.T) {
	for state, want := range map[string]bool{api.BridgeOnline: true, api.BridgeOffline: false} {
		if got := bridgeSummary(api.Bridge{State: state}); strings.Contains(got, "keys:") != want {
			t.Errorf("%s: %s", state, got)
		}
	}
}

func TestBridgeSummaryGivesTheLastFailure(t *testing.T) {
	if got := bridgeSummary(api.Bridge{State: api.BridgeOffline, Error: "connection refused"}); !strings.Contains(got, "connection refused") {
		t.Error(got)
	}
}
