package web

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/browser"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/raft"
)

var pictures = flag.String("pictures", "", "directory for a picture of each state of the page")

// testTime is the present time in all tests.
var testTime = time.Date(2026, 12, 17, 2, 27, 14, 0, time.Local)

const (
	// testTimeout limits the wait for the browser. Only a failing test reaches it.
	testTimeout = time.Minute

	minute = time.Minute
	hour   = time.Hour
	day    = 24 * hour
	// clusterAge is the cluster time at testTime.
	clusterAge = 40 * day
)

// since returns the cluster time at testTime minus ago.
func since(ago time.Duration) raft.Time { return raft.Time((clusterAge - ago).Milliseconds()) }

// testCluster has the facts of one device about its cluster.
type testCluster struct {
	Facts
	health  health.Facts
	specs   []service.Spec
	reports map[[2]string]api.ProgramReport // by device and service; the others run or are ready
}

// newTestCluster returns a healthy cluster. The first device leads, and the last one is the source of
// the facts.
func newTestCluster(names ...string) *testCluster {
	h := &testCluster{Facts: Facts{Now: testTime, Cluster: since(0), Past: history.Past{Locks: map[string][]history.Span{}, Away: map[string][]history.Span{}}}}
	contact := int64(100)
	h.Status = api.Status{
		Version: "1.4.0", UptimeMS: day.Milliseconds(), Node: api.Node{Name: names[len(names)-1], ID: names[len(names)-1], State: "member"},
		Cluster: api.Cluster{Name: "home", ID: "c", Leader: names[0], LeaderName: names[0], LeaderContactMS: &contact},
	}
	for i, name := range names {
		h.Status.Members = append(h.Status.Members, api.Member{ID: name, Name: name, Role: "voter", Leader: i == 0, Self: i == len(names)-1,
			State: api.MemberAlive, Address: fmt.Sprintf("192.168.1.%d:7521", 21+i), CardYears: float64(9 + i*5%11)})
	}
	for i := range history.Minutes {
		noise := float64(i*7919%13) / 10
		h.Measured.WriteMS, h.Measured.Traffic = append(h.Measured.WriteMS, 3.5+noise), append(h.Measured.Traffic, 820+100*noise)
	}
	h.Measured.WriteMS[22], h.Measured.WriteMS[40], h.Measured.WriteMS[44] = 13.4, 0, 0
	for i := range 14 {
		h.Measured.Card = append(h.Measured.Card, uint64(29+i*31%7)*1e6)
	}
	h.Measured.CardYears = 9
	return h
}

// lock adds a lock that a device has held for duration. before has the earlier spans.
func (h *testCluster) lock(name, on string, duration time.Duration, before ...history.Span) *testCluster {
	l := api.Lock{Name: name, State: api.LockHeld, Token: 1, Owner: on, OwnerName: on, SinceMS: duration.Milliseconds(), TTLMS: 10_000, Address: fmt.Sprintf("192.168.1.%d", 5+len(h.Status.Locks))}
	for _, m := range h.Status.Members {
		if m.Name != on && m.State == api.MemberAlive {
			l.Waiting = append(l.Waiting, m.Name)
		}
	}
	h.Status.Locks = append(h.Status.Locks, l)
	h.Past.Locks[name] = append(before, history.Span{Device: on, From: since(duration)})
	return h
}

// away sets the state of a device that has been silent for ago.
func (h *testCluster) away(name, state string, ago time.Duration) *testCluster {
	for i := range h.Status.Members {
		if m := &h.Status.Members[i]; m.Name == name {
			m.State, m.Since = state, testTime.Add(-ago).UTC().Format(time.RFC3339)
			h.Past.Away[m.ID] = append(h.Past.Away[m.ID], history.Span{From: since(ago)})
		}
	}
	return h
}

// event adds an event to the history.
func (h *testCluster) event(ago time.Duration, text string) *testCluster {
	h.Past.Events = append(h.Past.Events, history.Event{Time: since(ago), Text: text})
	return h
}

// three returns a healthy cluster of three devices. The lock zigbee2mqtt is still missing.
func three() *testCluster {
	h := newTestCluster("cellar", "attic", "kitchen").lock("home-assistant", "kitchen", 27*day).lock("mosquitto", "cellar", 15*day)
	h.Past.Away["cellar"] = []history.Span{{From: since(80 * hour), Until: since(79 * hour)}}
	return h.event(15*day, "mosquitto was assigned to cellar.").event(13*day, "kitchen joined.").event(79*hour, "cellar is back after 48s.").event(41*hour, "zigbee2mqtt moved from cellar to attic, as asked.")
}

// moved adds the lock zigbee2mqtt, which moved to cellar because attic was silent.
func moved(h *testCluster) *testCluster {
	return h.lock("zigbee2mqtt", "cellar", 14*minute, history.Span{Device: "cellar", From: since(10 * day), Until: since(41 * hour)}, history.Span{Device: "attic", From: since(41 * hour), Until: since(14 * minute)}).
		event(14*minute, "zigbee2mqtt moved from attic to cellar: attic was silent for 10 s.")
}

// crowded returns a cluster with n services, of which some are in each state.
func crowded(n int) *testCluster {
	h := three()
	names := []string{"frigate", "grafana", "nginx", "node-red", "pihole", "postgresql", "prometheus-alertmanager", "redis-server"}
	for i := len(names) + 3; i < n; i++ {
		names = append(names, fmt.Sprintf("sensor-%02d", i))
	}
	for i, name := range names {
		h.lock(name, []string{"cellar", "kitchen"}[i%2], time.Duration(1+i*i)*hour)
	}
	h.Status.Locks[1].Pin = 1
	h.Status.Members[1].Drained = n > 50
	h.specs = []service.Spec{{Name: "wiki", Stopped: true}}
	h.reports = map[[2]string]api.ProgramReport{
		{"cellar", "frigate"}:  {State: api.ServiceFailing, Token: 1, Detail: "the container <frigate> ended with exit code 1"},
		{"kitchen", "grafana"}: {State: api.ServiceStarting, Token: 1},
		{"attic", "pihole"}:    {State: api.ProgramNotReady, Detail: "the image pihole/pihole is missing"},
	}
	return h
}

// assess derives the services as an agent does.
func (h *testCluster) assess() {
	var devices []service.Device
	for _, m := range h.Status.Members {
		d := service.Device{ID: m.ID, Name: m.Name, Alive: m.State == api.MemberAlive, Drained: m.Drained, Told: true, Reports: map[string]api.ProgramReport{}}
		for _, l := range h.Status.Locks {
			if slices.Contains(l.Waiting, m.Name) {
				d.Waits = append(d.Waits, l.Name)
			}
			d.Reports[l.Name] = h.reports[[2]string{m.Name, l.Name}]
		}
		devices = append(devices, d)
	}
	h.health.Services = new(service.Assessor).Assess(testTime, h.specs, h.Status.Locks, devices)
	h.Status.Services = nil
	for _, s := range h.health.Services {
		h.Status.Services = append(h.Status.Services, s.Service)
	}
}

// overlaps counts the labels of the axes that touch the label before them.
const overlaps = `[...document.querySelectorAll('.head .s span+span')].filter(e =>
	e.getBoundingClientRect().left < e.previousSibling.getBoundingClientRect().right).length`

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
	twelve := newTestCluster("garage", "attic", "barn", "cellar", "gate", "greenhouse", "kitchen", "laundry", "porch", "pump-house", "workshop", "office")
	for i, s := range []string{"backup barn", "frigate garage", "home-assistant kitchen", "irrigation pump-house", "mosquitto cellar", "node-red office", "pihole attic", "wireguard gate"} {
		name, on, _ := strings.Cut(s, " ")
		twelve.lock(name, on, time.Duration(20+i)*day)
	}
	twelve.lock("zigbee2mqtt", "cellar", 7*hour, history.Span{Device: "attic", From: since(27 * day), Until: since(7 * hour)}).away("porch", api.MemberRestarting, 6*time.Second).event(7*hour, "zigbee2mqtt moved from attic to cellar, as asked.")
	twelve.Status.Members[5].CardYears = .4
	twelve.health.Reports = []health.Report{{Device: "greenhouse", Code: "card_worn", Text: "The card of greenhouse is worn out."}}
	first := newTestCluster("shed")
	first.Status.Node.State, first.Status.Members, first.Status.Cluster.Leader = "waiting_for_key", nil, ""
	bare := newTestCluster("attic", "cellar", "kitchen")
	bare.Measured = Measured{Measured: history.Measured{WriteMS: []float64{}, Traffic: []float64{}}}
	return map[string]state{
		"fine":    {"Everything is fine.", three().lock("zigbee2mqtt", "attic", 41*hour, zigbee...)},
		"silent":  {"No word from attic.", three().lock("zigbee2mqtt", "attic", 41*hour, zigbee...).away("attic", api.MemberSilent, 8*time.Second)},
		"missing": {"All 3 services run.", moved(three().away("attic", api.MemberMissing, 14*minute))},
		"quorum":  {"No service runs here.", noQuorum},
		"two":     {"Everything is fine.", newTestCluster("attic", "kitchen").lock("home-assistant", "kitchen", 27*day).lock("zigbee2mqtt", "attic", 41*hour).event(41*hour, "zigbee2mqtt was assigned to attic.")},
		"twelve":  {"All 9 services run.", twelve},
		"eleven":  {"8 of 11 services run.", crowded(11)},
		"hundred": {"97 of 100 services run.", crowded(100)},
		"first":   {"This device is new.", first},
		"bare":    {"Everything is fine.", bare},
	}
}

// testSource is a Source with the facts of a testCluster.
type testSource struct {
	mu      sync.Mutex
	cluster *testCluster
	changed chan struct{}
	token   string
	keyless bool
}

func (f *testSource) set(h *testCluster) {
	h.assess()
	h.health.Now, h.health.Status, h.health.AllTold = testTime, h.Status, true
	h.Status.Findings, h.Status.Answer = health.Judge(&h.health)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cluster = h
	close(f.changed)
	f.changed = make(chan struct{})
}

func (f *testSource) Facts(context.Context) (Facts, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cluster.Facts, nil
}

func (f *testSource) Changed() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changed
}

func (f *testSource) Past() history.Past    { return f.cluster.Past }
func (f *testSource) Token() (string, bool) { return f.token, !f.keyless }

// socketCalls answers every call like GET /v1/kv of the socket.
func socketCalls(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprint(w, `{"applied":7,"items":[{"key":"greenhouse/temperature","value":"17.5","index":3},{"key":"heating/plan","value":"{\"mon\":[[\"06:00\",21],[\"22:00\",17]],\"sat\":[[\"08:00\",21],[\"23:00\",17]]}","index":4},{"key":"key","value_base64":"/w==","index":5},{"key":"lamp/hall","value":"off","index":7}]}`)
}

// The page shows every state without errors and without horizontal scrolling, at all widths and in
// light and dark colours.
func TestStates(t *testing.T) {
	source := &testSource{changed: make(chan struct{}), token: "secret"}
	source.set(newTestCluster("attic"))
	server := httptest.NewServer(New(source, http.HandlerFunc(socketCalls), slog.New(slog.DiscardHandler)))
	defer server.Close()
	p := browser.Open(t)
	p.Look(1440, false)
	p.Visit(server.URL + "/#secret")
	p.Await(testTimeout, "This is the only device.")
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
}
