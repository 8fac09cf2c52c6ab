package web

import (
	"flag"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/browser"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
	"github.com/edgeraft/edgeraft/raft"
)

var pictures = flag.String("pictures", "", "directory for a picture of each state of the page")

// overlaps counts the labels of the axes that touch the label before them.
const overlaps = `[...document.querySelectorAll('.head .s span+span')].filter(e =>
	e.getBoundingClientRect().left < e.previousSibling.getBoundingClientRect().right).length`

// squeezed counts the names that have been pressed into more than two lines.
const squeezed = `[...document.querySelectorAll('li .n')].filter(e => e.offsetHeight > 50).length`

// tablesInSight tells whether the first strip is on the first screen of a small phone, with room for more.
const tablesInSight = `(document.querySelector('#services li .s') || $('services')).getBoundingClientRect().top + scrollY < 540`

// state is a state of the page, with the answer that the page must show.
type state struct {
	answer  string
	cluster *testCluster
}

func states() map[string]state {
	zigbee := []history.Span{{Device: "cellar", From: since(10 * day), Until: since(41 * hour)}}
	noQuorum := moved(three().away("attic", api.MemberMissing, 14*minute)).away("cellar", api.MemberMissing, 6*minute).event(4*minute, "There is no quorum: 2 of 3 voters are needed, and kitchen does not hear attic and cellar.")
	ago := (6 * minute).Milliseconds()
	noQuorum.Status.Cluster.Leader, noQuorum.Status.Cluster.LeaderContactMS = "", &ago
	for i := range noQuorum.Status.Locks {
		l := &noQuorum.Status.Locks[i]
		if l.State, l.SinceMS = api.LockUnknown, ago; l.Owner == "kitchen" {
			l.State = api.LockStopped
		}
		l.Waiting = nil
	}
	noQuorum.specs = []api.ServiceSpec{{Name: "home-assistant"}}
	noQuorum.Past.Gaps = []history.Span{{Kind: api.OutageUnrecorded, From: since(6 * minute)}}
	for _, l := range noQuorum.Status.Locks {
		noQuorum.Past.Down[l.Name] = append(noQuorum.Past.Down[l.Name], history.Span{Kind: api.OutageUnheard, From: since(6 * minute)})
	}
	twelve := newTestCluster("garage", "attic", "barn", "cellar", "gate", "greenhouse", "kitchen", "laundry", "porch", "pump-house", "workshop", "office")
	for i, s := range []string{"backup barn", "frigate garage", "home-assistant kitchen", "irrigation pump-house", "mosquitto cellar", "node-red office", "pihole attic", "wireguard gate"} {
		name, on, _ := strings.Cut(s, " ")
		twelve.lock(name, on, time.Duration(20+i)*day)
	}
	twelve.lock("zigbee2mqtt", "cellar", 7*hour, history.Span{Device: "attic", From: since(27 * day), Until: since(7 * hour)}).away("porch", api.MemberRestarting, 6*time.Second).event(7*hour, "zigbee2mqtt moved from attic to cellar in a planned move.")
	twelve.Status.Members[5].CardYears = .4
	twelve.health.Reports = []health.Report{{Device: "greenhouse", Code: "card_worn", Text: "The card of greenhouse is worn out."}}
	first := newTestCluster("shed")
	first.Status.Node.State, first.Status.Members, first.Status.Cluster.Leader = "waiting_for_key", nil, ""
	bare := newTestCluster("attic", "cellar", "kitchen")
	bare.Measured = Measured{Measured: history.Measured{WriteMS: []float64{}, Traffic: []float64{}}}
	return map[string]state{
		"fine":         {"Everything is fine.", withData(three().lock("zigbee2mqtt", "attic", 41*hour, zigbee...))},
		"silent":       {"No word from attic.", three().lock("zigbee2mqtt", "attic", 41*hour, zigbee...).away("attic", api.MemberSilent, 8*time.Second)},
		"missing":      {"All 3 services run.", withData(moved(three().away("attic", api.MemberMissing, 14*minute)))},
		"quorum":       {"No service runs here.", noQuorum},
		"two":          {"The cluster works.", newTestCluster("attic", "kitchen").lock("home-assistant", "kitchen", 27*day).lock("zigbee2mqtt", "attic", 41*hour).event(41*hour, "zigbee2mqtt was assigned to attic.")},
		"twelve":       {"All 9 services run.", twelve},
		"eleven":       {"8 of 11 services run.", crowded(11)},
		"hundred":      {"97 of 100 services run.", crowded(100)},
		"young":        {"Everything is fine.", young()},
		"eighteen":     {"Everything is fine.", eighteen(newTestCluster("cellar", "attic", "kitchen"))},
		"eighteen-off": {"All 18 services run.", eighteen(newTestCluster("cellar", "attic", "kitchen").away("attic", api.MemberMissing, 14*minute))},
		"night":        {"mosquitto: failing for 1m0s.", badNight()},
		"blackout":     {"The length is unknown.", blackout()},
		"first":        {"This device is new.", first},
		"bare":         {"Everything is fine.", bare},
	}
}

// The page shows every state without errors and without horizontal scrolling, at all widths and in
// light and dark colours.
func TestStates(t *testing.T) {
	source, handler := newTestServer(t)
	source.set(newTestCluster("attic"))
	server := httptest.NewServer(handler)
	defer server.Close()
	p := browser.Open(t)
	p.Look(1440, false)
	p.Visit(server.URL + "/#secret")
	p.Await(testTimeout, "This is the only device.")
	p.Await(testTimeout, longKey)
	check := func(name, answer string) {
		t.Helper()
		p.Await(testTimeout, answer)
		for _, width := range []int{360, 820, 1200, 1440} {
			for _, dark := range []bool{false, true} {
				p.Look(width, dark)
				if wide := p.Eval("document.documentElement.scrollWidth"); wide != fmt.Sprint(width) {
					t.Errorf("%s at %d px is %s px wide", name, width, wide)
				}
				if n := p.Eval(overlaps); n != "0" {
					t.Errorf("%s at %d px: %s labels overlap", name, width, n)
				}
				if n := p.Eval(squeezed); n != "0" {
					t.Errorf("%s at %d px: %s names have no room", name, width, n)
				}
				if p.Eval(tablesInSight) != "true" {
					t.Errorf("%s at %d px: the services begin below the first screen", name, width)
				}
				if *pictures != "" {
					file := filepath.Join(*pictures, fmt.Sprintf("%s-%d-%s.png", name, width, map[bool]string{false: "day", true: "night"}[dark]))
					if err := os.WriteFile(file, p.Picture(), 0o644); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
	}
	for name, state := range states() {
		source.set(state.cluster)
		check(name, state.answer)
	}
	source.set(states()["eighteen"].cluster)
	p.Look(360, false)
	for _, words := range []string{"attic (1 s behind), cellar (12 s behind)", "zigbee2mqtt", "kitchen (this device)", "192.168.1.22", "release 1.4.0; runs "} {
		p.Await(testTimeout, words)
	}
	source.set(states()["eighteen-off"].cluster)
	p.Await(testTimeout, "12 services have no ready standby.")
	if text := p.Eval(`$('answer').innerText + $('services').innerText`); strings.Contains(text, "no word") || strings.Count(text, "missing") != 1 {
		t.Errorf("the page should say once that attic is off: %s", text)
	}
	checkTroubleStandsOut(t, p, source)
	source.set(badNight())
	checkBadNight(t, p)
	source.set(young())
	p.Await(testTimeout, "created 02:02")
	// mosquitto has run for 20 of the cluster's 25 minutes.
	if wide := p.Eval(`parseFloat(document.querySelector('#services .now').style.width) > 90`); wide != "true" {
		t.Error("the axis of a young cluster does not begin at its creation")
	}
	for _, age := range []time.Duration{time.Second, 3 * minute, 15 * minute, 2 * hour, 20 * hour, 3 * day, 6 * day} {
		h := eighteen(newTestCluster("cellar", "attic", "kitchen"))
		h.Cluster = raft.Time(age.Milliseconds())
		h.Past.Locks = nil
		h.Status.Version = "at " + age.String()
		source.set(h)
		p.Await(testTimeout, "edgeraft at "+age.String()+" on")
		for _, width := range []int{360, 820, 1440} {
			p.Look(width, false)
			if n := p.Eval(overlaps); n != "0" {
				t.Errorf("after %v at %d px: %s labels overlap", age, width, n)
			}
		}
	}
	source.set(crowded(100))
	for _, words := range []string{"the container <frigate> ended", "running, pinned", "attic is not ready: the device is drained", "Show all 100 services"} {
		p.Await(testTimeout, words)
	}
	const green = `document.querySelector('#services .more').click(), document.querySelectorAll('#services i[class=now]').length`
	if n := p.Eval(green); n != "97" {
		t.Errorf("%s services are shown as running, want 97", n)
	}
	if faults := p.Faults(); len(faults) > 0 {
		t.Errorf("the page has errors: %s", strings.Join(faults, "\n"))
	}
	source.set(states()["missing"].cluster)
	p.Await(testTimeout, "All 3 services run.")
	server.CloseClientConnections()
	server.Listener.Close()
	check("lost", "No answer from kitchen.")
	if *pictures != "" {
		writeManualPictures(t, *pictures)
	}
}
