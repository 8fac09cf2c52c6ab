package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/service"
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
	for _, want := range []string{"No service runs.\nTrouble 0.\n", "$ cure 0\n", "\nkitchen", "\nwiki4 ", "\n\nTrouble 1.\n", "Findings left out: 25, with 25 to act on.", "past: 24."} {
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
	if !strings.Contains(above, "$ cure 0\n") || !strings.Contains(below, "end\n  Or:\n  $ other 0\n") {
		t.Errorf("a part of the first finding is missing:\n%s", &screen)
	}
	for i := 1; i < 30; i++ {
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
		for _, want := range []string{"-39  failing  küche", fmt.Sprint("Rows left out: ", 40-strings.Count(screen.String(), "home-assistant-"), "."), "status | less"} {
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
		{ID: "a", Name: "raspberrypi-kitchen", State: api.MemberAlive, Leader: true, Self: true, IP: "192.168.178.121", Version: "0.7.0"},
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

// judged returns the status of three devices on which the program of a lock has these reports.
func judged(reports ...api.ProgramReport) api.Status {
	f := health.Facts{Status: api.Status{Node: api.Node{ID: "attic", State: "member"}, Cluster: api.Cluster{Leader: "attic"}}}
	var devices []service.Device
	for i, name := range []string{"attic", "cellar", "kitchen"} {
		f.Status.Members = append(f.Status.Members, api.Member{ID: name, Name: name, Role: "voter", State: api.MemberAlive})
		devices = append(devices, service.Device{ID: name, Name: name, Alive: true, Told: true, Reports: map[string]api.ProgramReport{"web": reports[i]}})
	}
	lock := api.Lock{Name: "web", State: api.LockHeld, Owner: "attic", Token: 1}
	f.Services = new(service.Assessor).Assess(time.Now(), nil, []api.Lock{lock}, devices)
	f.Services[0].Alone = time.Hour
	f.Status.Services = []api.Service{f.Services[0].Service}
	f.Status.Findings, f.Status.Answer = health.Judge(&f)
	return f.Status
}

func TestAnErrorStandsOnceInAStatus(t *testing.T) {
	for _, words := range []int{1, 30, 60} {
		text := "no network" + strings.Repeat(" and more", words) + " END"
		failing := api.ProgramReport{State: api.ServiceFailing, Restart: true, Detail: text}
		running := api.ProgramReport{State: api.ServiceRunning, Restart: true, Token: 1}
		notReady := api.ProgramReport{State: api.ProgramNotReady, Detail: text}
		for title, s := range map[string]api.Status{
			"web is failing.":           judged(failing, failing, failing),
			"web has no ready standby.": judged(running, notReady, notReady),
		} {
			var screen strings.Builder
			printStatus(&screen, s, time.Now(), 80)
			for _, once := range []string{title, "no network", "END", "cellar and kitchen", "$ edgeraft service status web"} {
				if n := strings.Count(screen.String(), once); n != 1 {
					t.Errorf("%q stands %d times in\n%s", once, n, &screen)
				}
			}
		}
	}
}

const restartNotice = "The settings of kitchen have changed. Type: sudo systemctl restart edgeraft\n"

func withChangedSettings(s api.Status) api.Status {
	s.Node.ID = "k"
	for _, name := range []string{"attic", "kitchen"} {
		s.Findings = append(s.Findings, api.Finding{
			Code: "settings_changed", Level: api.LevelFine, Device: name,
			Text: "The settings of " + name + " have changed.", Next: "sudo systemctl restart edgeraft",
		})
	}
	return s
}

func TestChangedSettingsComeBeforeAllAdvice(t *testing.T) {
	s := withChangedSettings(badWeek())
	var full, piped strings.Builder
	fitStatus(&full, s, time.Now(), 80, 24)
	printStatus(&piped, s, time.Now(), 80)
	body, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	why := serveFake(t, "", answers(map[string]string{"GET /v1/status": string(body)})).run(t, "", "why")
	for _, got := range []string{full.String(), piped.String(), why.stdout} {
		if !strings.HasPrefix(got, restartNotice) || strings.Count(got, "settings of kitchen") != 1 {
			t.Errorf("got\n%s", got)
		}
	}
	if n := countLines(full.String(), 80); n > 23 {
		t.Errorf("%d lines push the notice out:\n%s", n, &full)
	}
	if !strings.Contains(piped.String(), "\nThe settings of attic have changed.\n") {
		t.Errorf("the finding of another device is missing:\n%s", &piped)
	}
}
