package web

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// request sends a request to s. Each header is written "Name: value".
func request(s *Server, method, path string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://192.168.1.21:7521"+path, nil)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	if host := r.Header.Get("Host"); host != "" {
		r.Host = host
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// Without the token, only the empty page is available. With it, only read-only calls are.
func TestAccess(t *testing.T) {
	source, s := newTestServer(t)
	const token = "Authorization: Bearer secret"
	for _, c := range []struct {
		method, path string
		headers      []string
		status       int
	}{
		{"GET", "/", nil, 200},
		{"GET", "/", []string{"Sec-Fetch-Site: cross-site"}, 200}, // a link on another page
		{"GET", "/v1/view", []string{token}, 200},
		{"GET", "/v1/kv", []string{token}, 200},
		{"GET", "/metrics", []string{token}, 200},
		{"GET", "/metrics", []string{token, "Host: attic.local:7521"}, 200},
		{"GET", "/metrics", nil, 401},
		{"GET", "/v1/view", nil, 401},
		{"GET", "/v1/values", nil, 401},
		{"GET", "/v1/status", []string{"Authorization: Bearer "}, 401},
		{"GET", "/v1/kv", []string{"Authorization: Bearer secrets"}, 401},
		{"GET", "/v1/view", []string{token, "Sec-Fetch-Site: cross-site"}, 403},
		{"GET", "/v1/view", []string{token, "Origin: http://evil.example"}, 403},
		{"GET", "/v1/view", []string{token, "Host: evil.example"}, 403},
		{"GET", "/v1/kv/key", []string{token}, 404},
		{"GET", "/v1/backup", []string{token}, 404},
		{"GET", "/v1/watch", []string{token}, 404},
		{"GET", "/../v1/kv", []string{token}, 404},
		{"POST", "/v1/kv", []string{token}, 405},
		{"PUT", "/v1/kv/key", []string{token}, 405},
		{"POST", "/v1/web", []string{token}, 405},
	} {
		w := request(s, c.method, c.path, c.headers...)
		if w.Code != c.status {
			t.Errorf("%s %s with %q: %d, want %d", c.method, c.path, c.headers, w.Code, c.status)
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'; script-src 'sha256-") {
			t.Errorf("%s %s: the policy is %q", c.method, c.path, policy)
		}
	}
	if w := request(s, "GET", "/v1/kv", token); w.Body.String() != "house/ zigbee2mqtt/" {
		t.Errorf("the token lists keys with: %s", w.Body)
	}
	source.token = "" // the device starts
	if w := request(s, "GET", "/v1/view"); w.Code != 503 {
		t.Errorf("while the device has a key and no token yet: %d", w.Code)
	}
	source.keyless = true
	if w := request(s, "GET", "/v1/view"); w.Code != 200 {
		t.Errorf("without a key: %d", w.Code)
	}
}

// A request for a view waits for a change, but not longer than viewTimeout.
func TestViewWaitsForChange(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		source, s := newTestServer(t)
		next := func(seen string) (u update, took time.Duration) {
			t.Helper()
			asked := time.Now()
			w := request(s, "GET", "/v1/view?seen="+seen, "Authorization: Bearer secret")
			if err := json.Unmarshal(w.Body.Bytes(), &u); err != nil {
				t.Fatalf("%v: %s", err, w.Body)
			}
			return u, time.Since(asked)
		}
		first, took := next("")
		if first.View == nil || took != 0 {
			t.Fatalf("the first view comes after %v: %+v", took, first)
		}
		again, took := next(first.Seen)
		if again.View != nil || again.Seen != first.Seen || took != viewTimeout {
			t.Errorf("without a change: after %v %+v", took, again)
		}
		time.AfterFunc(time.Second, func() { source.set(states()["missing"].cluster) })
		changed, took := next(first.Seen)
		if changed.View == nil || took != time.Second || changed.View.Answer.Text != "All 3 services run." {
			t.Errorf("with a change: after %v %+v", took, changed)
		}
	})
}

// Small differences between the clocks do not change the view.
func TestViewIsSteady(t *testing.T) {
	var v viewer
	f := states()["missing"].cluster.Facts
	first, _ := json.Marshal(v.view(f))
	for i := range 10 {
		f.Now = f.Now.Add(time.Second)
		f.Cluster += 1000 + raft.Time(i%3) // the two clocks differ slightly
		for i := range f.Status.Locks {
			f.Status.Locks[i].SinceMS += 1000
		}
		if again, _ := json.Marshal(v.view(f)); string(again) != string(first) {
			t.Fatalf("after %d s:\n%s\nbefore:\n%s", i+1, again, first)
		}
	}
}

// Without a leader the history does not grow. The view still shows the absent devices.
func TestViewWithoutLeader(t *testing.T) {
	f := newTestCluster("cellar", "kitchen").Facts
	f.Status.Members[0].State, f.Status.Members[0].Since = api.MemberMissing, testTime.Add(-minute).UTC().Format(time.RFC3339)
	if away := (&viewer{}).view(f).Members[0].Away; len(away) != 1 || away[0].From != testTime.Add(-minute).UnixMilli() || away[0].Until != 0 {
		t.Errorf("%+v", away)
	}
}

func TestViewNamesAnAbsentStandbyOnlyAsADevice(t *testing.T) {
	var f Facts
	f.Status.Members = []api.Member{{ID: "k", State: api.MemberMissing}, {ID: "a", State: api.MemberAlive}}
	f.Status.Services = []api.Service{{Name: "wiki", Standbys: []api.Standby{
		{Device: "k", DeviceName: "kitchen", Reason: "no word from the device"},
		{Device: "a", DeviceName: "attic", Reason: "no image"},
	}}}
	if got := (&viewer{}).view(f).Locks[0].NotReady; len(got) != 1 || got[0] != "attic is not ready: no image" {
		t.Error(got)
	}
}

func TestViewNamesAnAbsentHolderOnlyAsADevice(t *testing.T) {
	var f Facts
	f.Status.Members = []api.Member{{ID: "k", State: api.MemberSilent}}
	f.Status.Services = []api.Service{{Name: "wiki", State: api.ServiceUnknown, Device: "k", Detail: "no word from its device"}}
	if got := (&viewer{}).view(f).Locks[0].Detail; got != "" {
		t.Error(got)
	}
}

func TestViewTellsWhenItsHistoryBegins(t *testing.T) {
	f := newTestCluster("cellar").Facts
	f.Past.Since = since(minute)
	if got, want := (&viewer{}).view(f).Known, testTime.Add(-minute).UnixMilli(); got != want {
		t.Errorf("%d, want %d", got, want)
	}
}

func TestIsLocal(t *testing.T) {
	own := func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("2001:db8:1:2::1/64")} }
	for ip, want := range map[string]bool{
		"127.0.0.1": true, "192.168.1.7": true, "10.1.2.3": true, "fe80::1": true, "fd00::1": true, "100.100.1.1": true, "2001:db8:1:2::7": true,
		"2001:db8:1:3::7": false, "8.8.8.8": false, "2606:4700::1": false,
	} {
		if got := isLocal(netip.MustParseAddr(ip), own); got != want {
			t.Errorf("%s: %v", ip, got)
		}
	}
}

// The error about a used port suggests another port.
func TestPortInUse(t *testing.T) {
	other, err := net.Listen("tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	port := other.Addr().(*net.TCPAddr).Port
	s := New(nil, nil, slog.New(slog.DiscardHandler))
	err = s.Listen(port)
	if s.Problem() != fmt.Sprint(err) || s.Listen(0) != nil || s.Problem() != "" {
		t.Errorf("the problem does not last exactly until the page is closed: %q", s.Problem())
	}
	if err == nil || strings.HasSuffix(err.Error(), fmt.Sprint("--port ", port)) || !strings.Contains(err.Error(), "--port ") {
		t.Error(err)
	}
}

func TestViewHasDevicesByNameWithAddressAndRelease(t *testing.T) {
	got := (&viewer{}).view(newTestCluster("Cellar", "attic").Facts).Members[0]
	if got.Name+" "+got.Address+" "+got.Release != "attic 192.168.1.22 1.4.0" {
		t.Errorf("%+v", got)
	}
}

func TestViewBeginsWithChangedSettings(t *testing.T) {
	f := newTestCluster("cellar", "kitchen").Facts
	f.Status.Findings = []api.Finding{
		{Code: "member_missing", Level: api.LevelLook, Next: "ping"},
		{Code: "settings_changed", Level: api.LevelFine, Device: "kitchen", Text: "Changed.", Next: "restart"},
	}
	if got := (&viewer{}).view(f).Findings; len(got) != 2 || got[0].Next != "restart" || got[0].Place != placeTop {
		t.Errorf("%+v", got)
	}
}

func TestWaitingRequestLearnsThatThePageIsClosed(t *testing.T) {
	_, s := newTestServer(t)
	var first update
	if err := json.Unmarshal(request(s, "GET", "/v1/view", "Authorization: Bearer secret").Body.Bytes(), &first); err != nil {
		t.Fatal(err)
	}
	for cause, want := range map[error]int{errClosed: 410, nil: 503} {
		ctx, end := context.WithCancelCause(t.Context())
		end(cause)
		w := httptest.NewRecorder()
		s.serveView(w, httptest.NewRequestWithContext(ctx, "GET", "/v1/view?seen="+first.Seen, nil))
		if w.Code != want {
			t.Errorf("%v: %d, want %d", cause, w.Code, want)
		}
	}
}
