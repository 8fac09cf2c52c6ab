package app

import (
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"

	"github.com/edgeraft/edgeraft/app/api"
)

// The grammar of the Prometheus text format, as far as the agent uses it (prometheus.io, exposition
// formats).
var (
	helpLine   = regexp.MustCompile(`^# HELP ([a-zA-Z_:][a-zA-Z0-9_:]*) [^\n\\]+$`)
	typeLine   = regexp.MustCompile(`^# TYPE ([a-zA-Z_:][a-zA-Z0-9_:]*) (counter|gauge)$`)
	sampleLine = regexp.MustCompile(`^([a-zA-Z_:][a-zA-Z0-9_:]*)(\{(?:[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*",?)+\})? (\S+)$`)
)

// parseExposition returns the values by name and labels. It fails the test on text that a scraper
// would reject.
func parseExposition(t *testing.T, text string) map[string]float64 {
	t.Helper()
	values, family := map[string]float64{}, ""
	seen := map[string]bool{}
	if !strings.HasSuffix(text, "\n") {
		t.Error("the last line does not end")
	}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		if m := helpLine.FindStringSubmatch(lines[i]); m != nil {
			family = m[1]
			if seen[family] {
				t.Errorf("line %d: %s comes twice", i+1, family)
			}
			seen[family] = true
			i++
			if m := typeLine.FindStringSubmatch(lines[i]); m == nil || m[1] != family {
				t.Errorf("line %d: no type of %s: %q", i+1, family, lines[i])
			} else if strings.HasSuffix(family, "_total") != (m[2] == "counter") { // a rule of promtool check metrics
				t.Errorf("line %d: %s is a %s", i+1, family, m[2])
			}
			continue
		}
		m := sampleLine.FindStringSubmatch(lines[i])
		if m == nil || m[1] != family {
			t.Errorf("line %d is not a sample of %s: %q", i+1, family, lines[i])
			continue
		}
		value, err := strconv.ParseFloat(m[3], 64)
		if _, twice := values[m[1]+m[2]]; err != nil || twice {
			t.Errorf("line %d: %v, twice: %v: %q", i+1, err, twice, lines[i])
		}
		values[m[1]+m[2]] = value
	}
	return values
}

// fullStatus has a value in every field that becomes a metric.
func fullStatus() api.Status {
	lag := uint64(3)
	return api.Status{
		Answer: api.Answer{Level: api.LevelLook}, Version: "v1", UptimeMS: 2500,
		Findings: []api.Finding{{Code: "member_missing", Level: "look", Device: "b"}, {Code: "member_missing", Level: "look", Device: "b"}, {Code: "service_failing", Level: "look", Service: "x"}},
		Services: []api.Service{{Name: "x", State: api.ServiceFailing, DeviceName: "a", Pinned: true, Standbys: []api.Standby{
			{Device: "b", DeviceName: "b", Ready: true, Data: &api.DataProgress{State: api.DataFollowing, BehindMS: 2000}},
			{Device: "c", DeviceName: "c", Data: &api.DataProgress{State: api.DataFirstCopy, Percent: 43}},
		}}},
		Node:    api.Node{ID: "a", Name: "at\"tic\\\n\xff", Term: 7, Commit: 1 << 40},
		Cluster: api.Cluster{Name: "default", Leader: "a"},
		Members: []api.Member{{ID: "a", Role: "voter", State: "alive"}, {ID: "b", Name: "b", Role: "voter", State: "missing", Lag: &lag}, {ID: "c", Name: "b", Role: "learner"}},
		Traffic: api.Traffic{SentPackets: 9, Dropped: map[string]uint64{"replayed": 4, "malformed": 5}},
		Storage: api.Storage{WritingMS: 12000, Written: &api.Written{SinceStart: api.Amount{Bytes: 8192, Syncs: 2}}, Card: &api.Card{FreeBytes: 6}, Forecast: &api.Forecast{Years: 11.5}},
	}
}

func TestMetrics(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	parseExposition(t, s.call("GET", "/metrics", "").body) // the status of a new device
	s.node.mu.Lock()
	s.node.status = fullStatus()
	s.node.mu.Unlock()
	a := s.call("GET", "/metrics", "")
	if a.status != 200 || a.header.Get("Content-Type") != metricsType {
		t.Errorf("%d %s", a.status, a.header.Get("Content-Type"))
	}
	checkByPromtool(t, a.body)
	got := parseExposition(t, a.body)
	for name, want := range map[string]float64{
		`edgeraft_build_info{version="v1",node="a",name="at\"tic\\\n` + "\uFFFD" + `",cluster="default"}`: 1,
		"edgeraft_uptime_seconds": 2.5, "edgeraft_healthy": 0, `edgeraft_finding{code="member_missing",level="look",device="b"}`: 1,
		"edgeraft_leader": 1, "edgeraft_term": 7, "edgeraft_commit_index": 1 << 40,
		`edgeraft_members{role="voter"}`: 2, `edgeraft_members{role="learner"}`: 1,
		`edgeraft_member_up{member="b",name="b"}`: 0, `edgeraft_member_lag_entries{member="b",name="b"}`: 3,
		"edgeraft_sent_packets_total": 9, `edgeraft_dropped_total{reason="replayed"}`: 4,
		"edgeraft_write_seconds": 12, "edgeraft_flash_written_bytes_total": 8192, "edgeraft_flash_syncs_total": 2,
		"edgeraft_card_forecast_years": 11.5,

		`edgeraft_service_state{service="x",state="failing"}`:                       1,
		`edgeraft_service_state{service="x",state="running"}`:                       0,
		`edgeraft_service_running{service="x",name="a"}`:                            0,
		`edgeraft_service_pinned{service="x"}`:                                      1,
		`edgeraft_service_standby_ready{service="x",member="b",name="b"}`:           1,
		`edgeraft_service_finding{service="x",code="service_failing",level="look"}`: 1,
	} {
		if v, ok := got[name]; !ok || v != want {
			t.Errorf("%s is %v (%v), want %v", name, v, ok, want)
		}
	}
	if got["process_resident_memory_bytes"] < 1<<20 {
		t.Errorf("memory in use: %v", got["process_resident_memory_bytes"])
	}
}

// checkByPromtool checks the metrics with Prometheus's own tool.
func checkByPromtool(t *testing.T, text string) {
	t.Helper()
	testenv.Command(t, "promtool", "prometheus")
	check := exec.Command("promtool", "check", "metrics")
	check.Stdin = strings.NewReader(text)
	if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("promtool check metrics: %v: %s", err, out)
	}
}
