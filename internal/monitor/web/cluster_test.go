package web

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
	"github.com/edgeraft/edgeraft/internal/monitor/tolerance"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/raft"
)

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
	lasted  time.Duration                   // for which the services have had their states
}

// newTestCluster returns a healthy cluster. The first device leads, and the last one is the source of
// the facts.
func newTestCluster(names ...string) *testCluster {
	h := &testCluster{Facts: Facts{Now: testTime, Cluster: since(0), Past: history.Past{Cluster: "c", Since: since(30 * day), Locks: map[string][]history.Span{}, Away: map[string][]history.Span{}}}}
	contact := int64(100)
	h.Status = api.Status{
		Version: "1.4.0", UptimeMS: day.Milliseconds(), Node: api.Node{Name: names[len(names)-1], ID: names[len(names)-1], State: "member"},
		Cluster: api.Cluster{Name: "home", ID: "c", Leader: names[0], LeaderName: names[0], LeaderContactMS: &contact},
	}
	for i, name := range names {
		h.Status.Members = append(h.Status.Members, api.Member{ID: name, Name: name, Role: "voter", Leader: i == 0, Self: i == len(names)-1,
			State: api.MemberAlive, Address: fmt.Sprintf("192.168.1.%d:7521", 21+i), Version: h.Status.Version, CardYears: float64(9 + i*5%11)})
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
			h.lasted = ago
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
	return h.event(15*day, "mosquitto was assigned to cellar.").event(13*day, "kitchen joined.").event(79*hour, "cellar is back after 48s.").event(41*hour, "zigbee2mqtt moved from cellar to attic in a planned move.")
}

// moved adds the lock zigbee2mqtt, which moved to cellar because attic was silent.
func moved(h *testCluster) *testCluster {
	h.Past.Down = map[string][]history.Span{"zigbee2mqtt": {down(api.OutageNoHolder, 14*minute+12*time.Second, 12*time.Second)}}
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

// replicate gives a lock replicated folders. The standbys follow it with these lags, and no other device has it.
func (h *testCluster) replicate(name string, lags map[string]time.Duration) *testCluster {
	l := &h.Status.Locks[slices.IndexFunc(h.Status.Locks, func(l api.Lock) bool { return l.Name == name })]
	l.Waiting = slices.DeleteFunc(l.Waiting, func(device string) bool { return lags[device] == 0 })
	if h.reports == nil {
		h.reports = map[[2]string]api.ProgramReport{}
	}
	holder := &api.DataReport{Standbys: map[string]api.DataProgress{}}
	for device, lag := range lags {
		holder.Standbys[device] = api.DataProgress{State: api.DataFollowing, BehindMS: lag.Milliseconds()}
		h.reports[[2]string{device, name}] = api.ProgramReport{State: api.ProgramStandby, Restart: true, Data: &api.DataReport{}}
	}
	h.reports[[2]string{l.Owner, name}] = api.ProgramReport{State: api.ServiceRunning, Token: l.Token, Restart: true, Data: holder}
	h.specs = append(h.specs, service.Spec{Name: name, Data: []string{"/var/lib/" + name}})
	return h
}

// withData gives all locks replicated folders, which all other devices follow.
func withData(h *testCluster) *testCluster {
	for i, l := range h.Status.Locks {
		lags := map[string]time.Duration{}
		for _, device := range l.Waiting {
			lags[device] = time.Duration(1+i%2) * time.Second
		}
		h.replicate(l.Name, lags)
	}
	return h
}

// eighteen adds 18 services with data. All have attic as a standby, and every third one has a second standby.
func eighteen(h *testCluster) *testCluster {
	names := "adguard esphome frigate gitea grafana home-assistant influxdb jellyfin mariadb mosquitto nginx node-red " +
		"paperless redis-server samba vaultwarden wireguard zigbee2mqtt"
	for i, name := range strings.Fields(names) {
		lags := map[string]time.Duration{"attic": time.Duration(1+i%4) * time.Second}
		if i%3 == 0 {
			lags["cellar"] = 12 * time.Second
		}
		h.lock(name, "kitchen", time.Duration(1+i)*hour).replicate(name, lags)
	}
	return h
}

// young returns a cluster that was created 25 minutes ago.
func young() *testCluster {
	const age = 25 * minute
	h := newTestCluster("cellar", "attic", "kitchen").lock("mosquitto", "kitchen", 20*minute).replicate("mosquitto", map[string]time.Duration{"attic": time.Second})
	h.Cluster = raft.Time(age.Milliseconds())
	h.Past.Since = 1
	h.Past.Locks["mosquitto"][0].From = raft.Time((age - 20*minute).Milliseconds())
	return h
}

// assess derives the services as an agent does.
func (h *testCluster) assess() {
	var devices []service.Device
	for _, m := range h.Status.Members {
		d := service.Device{ID: m.ID, Name: m.Name, Alive: m.State == api.MemberAlive, Drained: m.Drained, Told: true, Reports: map[string]api.ProgramReport{}, Current: map[string]bool{}}
		for _, l := range h.Status.Locks {
			if slices.Contains(l.Waiting, m.Name) {
				d.Waits = append(d.Waits, l.Name)
			}
			report := h.reports[[2]string{m.Name, l.Name}]
			d.Reports[l.Name] = report
			if report.Data != nil {
				d.Current[l.Name] = true
			}
		}
		devices = append(devices, d)
	}
	var assessor service.Assessor
	assessor.Assess(testTime.Add(-h.lasted), h.specs, h.Status.Locks, devices)
	h.health.Services = assessor.Assess(testTime, h.specs, h.Status.Locks, devices)
	h.Status.Services = nil
	for _, s := range h.health.Services {
		h.Status.Services = append(h.Status.Services, s.Service)
	}
}

// mesh has each member tell that it reaches all others.
func (h *testCluster) mesh() {
	reach := map[string]tolerance.Reach{}
	h.health.Traits = nil
	for _, m := range h.Status.Members {
		reach[health.TraitID(m.ID)] = tolerance.Reach{Sure: tolerance.Direct, Possible: tolerance.Direct}
		h.health.Traits = append(h.health.Traits, health.Traits{Device: m.ID, Level: math.MaxInt8, Reach: reach})
	}
}
