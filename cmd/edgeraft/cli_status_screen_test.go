package main

import (
	"fmt"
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
	}
	const want = `
DEVICE     STATE           ADDRESS  RELEASE  SINCE
pi (aaaa)  alive           -        -        -
pi (bbbb)  alive, drained  -        -        -

SERVICE  STATE            DEVICE     SINCE  ADDRESS      READY
redis    failing, pinned  pi (aaaa)  02:27  192.168.1.5  -
wiki     stopped          -          -      -            pi (aaaa)

redis: exit code 1
redis: pi (bbbb) is not ready: the device is drained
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

// badWeek returns three devices and five services, with 30 wordy findings and 24 about the past.
func badWeek() api.Status {
	words := strings.Repeat("many words ", 60) + "and their end"
	s := api.Status{
		Answer:  api.Answer{Level: api.LevelLook, Text: "No service runs.", Detail: "Trouble 0."},
		Members: []api.Member{{ID: "a", Name: "attic"}, {ID: "c", Name: "cellar"}, {ID: "k", Name: "kitchen"}},
	}
	for i := range 5 {
		s.Services = append(s.Services, api.Service{Name: fmt.Sprint("wiki", i), State: api.ServiceFailing, Detail: words})
	}
	for i := range 30 {
		s.Findings = append(s.Findings, api.Finding{
			Code: "service_failing", Level: api.LevelLook, Service: "wiki0", Text: fmt.Sprintf("Trouble %d.", i), Detail: words,
			Next: fmt.Sprint("cure ", i), Also: []api.Step{{Text: "Or:", Command: fmt.Sprint("other ", i)}},
		})
	}
	for range 24 {
		s.Findings = append(s.Findings, api.Finding{Code: "data_unsent", Level: api.LevelFine, Text: "Bygone."})
	}
	return s
}

func TestVerdictStaysOnTheScreen(t *testing.T) {
	var screen strings.Builder
	fitStatus(&screen, badWeek(), time.Now(), 80, 24)
	if n := countLines(screen.String(), 80); n > 23 {
		t.Errorf("%d lines push the verdict out:\n%s", n, &screen)
	}
	for _, want := range []string{"No service runs.\nTrouble 0.\n", "$ cure 0\n", "\nkitchen", "\nwiki4 ", "\n\nTrouble 1.\n", "Findings left out: 27, with 27 to act on.", "past: 24."} {
		if !strings.Contains(screen.String(), want) {
			t.Errorf("no %q in\n%s", want, &screen)
		}
	}
}

func TestStatusInAPipeHasTheTablesFirstAndAllFindings(t *testing.T) {
	var screen strings.Builder
	printStatus(&screen, badWeek(), time.Now(), 80)
	above, below, _ := strings.Cut(screen.String(), "\nwiki4 ")
	if countLines(above, 80) > 22 {
		t.Errorf("the tables end below the first screen:\n%s", above)
	}
	for i := range 30 {
		if want := fmt.Sprintf("end\n  $ cure %d\n  Or:\n  $ other %[1]d\n", i); !strings.Contains(below, want) {
			t.Errorf("%q is missing", want)
		}
	}
	if strings.Contains(below, "Bygone.") {
		t.Error("the past is listed")
	}
}

func TestLongTablesKeepTheTroubledRows(t *testing.T) {
	s := badWeek()
	s.Services = nil
	for i := range 40 {
		s.Services = append(s.Services, api.Service{Name: fmt.Sprint("home-assistant-", i), State: api.ServiceRunning, DeviceName: "küche"})
	}
	s.Services[39].State = api.ServiceFailing
	for width, height := range map[int]int{80: 24, 45: 28} {
		var screen strings.Builder
		fitStatus(&screen, s, time.Now(), width, height)
		if countLines(screen.String(), width) >= height {
			t.Errorf("the verdict scrolls out of %d lines:\n%s", height, &screen)
		}
		for _, want := range []string{"-39  failing  küche", "Rows left out: 3", "status | less"} {
			if !strings.Contains(screen.String(), want) {
				t.Errorf("no %q in\n%s", want, &screen)
			}
		}
		if strings.Contains(screen.String(), "READY") != (width == 80) {
			t.Errorf("wrong columns for a width of %d:\n%s", width, &screen)
		}
	}
}

func threeDevices() api.Status {
	return api.Status{Members: []api.Member{
		{ID: "a", Name: "raspberrypi-kitchen", State: api.MemberAlive, Leader: true, Self: true, Address: "192.168.178.121:7521", Version: "0.7.0"},
		{ID: "b", Name: "Shed", State: api.MemberAlive, Transport: "mqtt", Address: "mqtt://broker:1883", Version: "0.6.0"},
		{ID: "c", Name: "attic", State: api.MemberRestarting, Address: "[fd00::2]:7521", Since: "2020-01-02T12:00:00Z"},
	}}
}

func TestDevicesAreSortedByNameWithAddressAndRelease(t *testing.T) {
	const want = `
DEVICE                             STATE       ADDRESS          RELEASE
attic                              restarting  fd00::2          -
raspberrypi-kitchen (this device)  leads       192.168.178.121  0.7.0
Shed                               alive       via MQTT         0.6.0
`
	var screen strings.Builder
	fitStatus(&screen, threeDevices(), time.Now(), 80, 24)
	if !strings.Contains(screen.String(), want) {
		t.Errorf("got\n%s\nwant in it%s", &screen, want)
	}
}

func TestANarrowTerminalKeepsTheAdvice(t *testing.T) {
	s := threeDevices()
	s.Findings = []api.Finding{{Level: api.LevelFine, Text: "A note.", Next: "its command"}}
	var screen strings.Builder
	fitStatus(&screen, s, time.Now(), 50, 24)
	if !strings.HasSuffix(screen.String(), "A note.\n  $ its command\n"+allDetails+"\n") {
		t.Errorf("got\n%s", &screen)
	}
}
