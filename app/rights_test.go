package app

import (
	"bufio"
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// limit serves a limited socket beside s. Its stop revokes the grant. The test is the agent's user, which
// counts as root at the main socket.
func (s *socket) limit(grant access.Grant) *socket {
	s.t.Helper()
	limited := *s
	limited.path = filepath.Join(testenv.ShortDir(s.t), "s")
	listener, err := ListenLimited(limited.path)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, revoke := context.WithCancel(s.t.Context())
	done := make(chan error, 1)
	go func() { done <- s.server.ServeLimited(ctx, listener, grant) }()
	limited.client = client.New(limited.path)
	limited.stop = sync.OnceFunc(func() {
		revoke()
		if err := <-done; err != nil {
			s.t.Errorf("ServeLimited: %v", err)
		}
		limited.client.Close()
	})
	s.t.Cleanup(limited.stop)
	return &limited
}

// expect sends "METHOD TARGET [BODY]", and checks the status and a part of the answer.
func (s *socket) expect(line string, status int, text string, headers ...string) answer {
	s.t.Helper()
	words := append(strings.SplitN(line, " ", 3), "")
	got := s.call(words[0], words[1], words[2], headers...)
	if got.status != status || !strings.Contains(got.body, text) {
		s.t.Errorf("%.100s: got %d %s, want %d with %q", line, got.status, got.body, status, text)
	}
	return got
}

// routesOnX returns the whole route table, with x for each key and name.
func routesOnX() map[string][]endpoint {
	all := maps.Clone(fixedPaths)
	all[keyPath+"x"] = keyCalls
	all[servicePath+"x"] = serviceCalls
	for path, table := range map[string]map[string][]endpoint{memberPath: memberCalls, lockPath: lockCalls, objectPath: objectCalls, queuePath: queueCalls} {
		for action, calls := range table {
			all[strings.TrimSuffix(path+"x/"+action, "/")] = calls
		}
	}
	return all
}

// permitted returns the calls that are not refused as forbidden.
func (s *socket) permitted() (calls []string) {
	for path, endpoints := range routesOnX() {
		for _, e := range endpoints {
			var got answer
			switch {
			case path == "/v1/watch":
				got, _ = s.lines(path)
			case path == "/v1/txn":
				got = s.call(e.method, path, `{"then":[{"op":"delete","key":"x"}]}`)
			default:
				got = s.call(e.method, path, "")
			}
			if got.status != http.StatusForbidden {
				calls = append(calls, e.method+" "+path)
			}
		}
	}
	slices.Sort(calls)
	return calls
}

func TestGrantsOnTheRouteTable(t *testing.T) {
	always := []string{"GET /healthz", "GET /readyz", "GET /v1/status", "GET /v1/kv", "GET /v1/locks", "GET /v1/objects", "GET /v1/queues", "GET /v1/watch"}
	x := []string{"x"}
	other := []string{"xy"}
	for _, c := range []struct {
		grant access.Grant
		more  []string
	}{
		{access.Grant{Name: "empty"}, nil},
		{access.Grant{Name: "other", Read: other, Write: other, Locks: other, Objects: other, Queues: other, Enqueue: other}, nil},
		{access.Grant{Name: "read", Read: x}, []string{"GET /v1/kv/x"}},
		{access.Grant{Name: "write", Write: x}, []string{"PUT /v1/kv/x", "DELETE /v1/kv/x", "POST /v1/txn"}},
		{access.Grant{Name: "propose", Propose: true}, []string{"POST /v1/propose", "POST /v1/propose/batch", "GET /v1/propose/room"}},
		{access.Grant{Name: "enqueue", Enqueue: x}, []string{"POST /v1/queues/x/put", "POST /v1/queues/x/put/batch"}},
		{access.Grant{Name: "queue", Queues: x}, []string{
			"GET /v1/queues/x", "POST /v1/queues/x/put", "POST /v1/queues/x/put/batch", "POST /v1/queues/x/take", "POST /v1/queues/x/done", "POST /v1/queues/x/fail",
			"POST /v1/queues/x/return", "POST /v1/queues/x/retry", "POST /v1/queues/x/drop", "POST /v1/queues/x/begin", "POST /v1/queues/x/watch",
			"GET /v1/queues/x/outbox", "DELETE /v1/queues/x/outbox",
		}},
		{access.Grant{Name: "lock", Locks: x}, []string{
			"POST /v1/locks/x/acquire", "POST /v1/locks/x/renew", "POST /v1/locks/x/release", "POST /v1/locks/x/report", "POST /v1/locks/x/once",
		}},
	} {
		got := serve(t, limits{}, historyBytes).limit(c.grant).permitted()
		want := slices.Concat(always, c.more)
		for _, call := range slices.Concat(got, want) {
			if permitted := slices.Contains(got, call); permitted != slices.Contains(want, call) {
				t.Errorf("grant %s: %s is permitted: %t. If that is meant, change the lists of this test", c.grant.Name, call, permitted)
			}
		}
	}
}

// oneService is a Catalog with the service wiki.
type oneService struct{ Catalog }

func (oneService) Order(name string) api.ServiceOrder {
	if name == "wiki" {
		return api.ServiceOrder{Spec: &api.ServiceSpec{Name: name}}
	}
	return api.ServiceOrder{}
}

func TestGrantRefusals(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	main.server.Services = &Services{Catalog: oneService{}}
	s := main.limit(access.Grant{Name: "pump", Read: []string{"r", "e", "."}, Write: []string{"w", "e", "."}, Locks: []string{"pump", "wiki"}})
	for line, text := range map[string]string{
		"GET /v1/kv/w":               "sudo edgeraft access add pump --read w",
		"PUT /v1/kv/r%3B%20x":        "sudo edgeraft access add pump --write 'r; x'",
		"PUT /v1/kv/r*":              "--write PREFIX",
		"PUT /v1/kv/w?if_index=0":    "--read w",
		"PUT /v1/kv/edgeraft%2Fopen": "own keys",
		"GET /v1/kv/.edgeraft/x":     "own keys",
		"POST /v1/propose x":         "pump --propose",
		"GET /v1/objects/bank":       "--object bank",
		"POST /v1/invitation {}":     "main socket",

		`POST /v1/txn {"compare":[{"key":"w","index":0}]}`:  "--read w",
		`POST /v1/txn {"then":[{"op":"delete","key":"r"}]}`: "--write r",
		`POST /v1/txn {"else":[{"op":"delete","key":"r"}]}`: "--write r",

		"POST /v1/locks/pump2/acquire":                  "--lock pump2",
		"POST /v1/locks/pump/acquire?address=192.0.2.1": "virtual IP",
		"POST /v1/locks/pump/acquire?data=1":            "data",
		"POST /v1/locks/wiki/release?token=1":           "the service wiki",
		"POST /v1/locks/wiki/once?every=1h":             "the service wiki",
	} {
		if code := s.expect(line, 403, text).code(t); code != api.CodeForbidden {
			t.Errorf("%s: the code is %s", line, code)
		}
	}
	// The first index shows that no refused call has reached the log.
	s.expect(`POST /v1/txn {"compare":[{"key":"r","index":0}],"then":[{"op":"delete","key":"w"}]}`, 200, `{"index":1,`)
}

func TestGrantFiltersBeforePaging(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	for _, key := range strings.Fields(".edgeraft/x a b/1 b/2 c d/1 edgeraft/once-failed/x egg z") {
		main.expect("PUT /v1/kv/"+key+" v", 200, "")
	}
	for name, c := range map[string]struct{ read, prefix, want string }{
		"no right to read": {want: ""},
		"no right to read, with a zero byte as the prefix": {prefix: "%00", want: ""},
		"one granted prefix":                      {read: "b/", want: "b/1 b/2"},
		"a list within the grant":                 {read: "b/", prefix: "b/2", want: "b/2"},
		"a list outside the grant":                {read: "b/", prefix: "c", want: ""},
		"overlapping prefixes":                    {read: "d/ b/ b/1", want: "b/1 b/2 d/1"},
		"a prefix that also covers reserved keys": {read: "e", want: "egg"},
		"a list of reserved keys":                 {read: "e .", prefix: "edgeraft/", want: ""},
		"a list of hidden keys":                   {read: "e .", prefix: ".edgeraft/", want: ""},
	} {
		s := main.limit(access.Grant{Name: "g", Read: strings.Fields(c.read)})
		var keys []string
		for after := ""; ; {
			var page api.List
			decode(t, s.expect("GET /v1/kv?limit=1&prefix="+c.prefix+"&after="+after, 200, `"applied":9`).body, &page)
			if len(page.Items) != min(len(c.want), 1) {
				t.Fatalf("%s: the page after %q is %+v", name, after, page)
			}
			for _, it := range page.Items {
				keys = append(keys, it.Key)
			}
			if after = page.Next; after == "" {
				break
			}
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGrantFiltersWatches(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	main.expect("PUT /v1/kv/a secret", 200, "")
	main.expect("POST /v1/propose command", 200, "")
	main.expect(`POST /v1/txn {"then":[{"op":"put","key":"b","value":"1"},{"op":"put","key":"c","value":"secret"}]}`, 200, "")
	reader := main.limit(access.Grant{Name: "reader", Read: []string{"b", "d"}})
	if e := take(t, reader.client, client.WatchOptions{From: 1}, 1)[0]; e.Key != "b" || e.More {
		t.Errorf("the first change is %+v", e)
	}
	if e := take(t, reader.client, client.WatchOptions{Current: true}, 2); e[0].Key != "b" || e[1].Kind != api.KindCurrent {
		t.Errorf("the present keys are %+v", e)
	}
	if e := take(t, main.limit(access.Grant{Name: "sender", Propose: true}).client, client.WatchOptions{From: 1}, 1)[0]; e.Index != 2 {
		t.Errorf("with --propose, the first change is %+v", e)
	}
	if e := take(t, main.limit(access.Grant{Name: "empty"}).client, client.WatchOptions{Current: true}, 1)[0]; e.Kind != api.KindCurrent {
		t.Errorf("an empty grant sees %+v", e)
	}
	if e := take(t, main.client, client.WatchOptions{From: 1}, 4); e[0].Key != "a" || e[3].Key != "c" {
		t.Errorf("the main socket sees %+v", e)
	}
}

func TestGrantFiltersStatus(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	main.node.status = api.Status{
		Answer: api.Answer{Text: "secret"}, Findings: []api.Finding{{Text: "secret"}},
		Node: api.Node{Applied: 7}, Cluster: api.Cluster{LeaderName: "attic"},
		Members: []api.Member{{Name: "secret"}}, Services: []api.Service{{Name: "secret"}}, MQTT: &api.MQTT{Broker: "secret"},
		Locks: []api.Lock{{Name: "pump"}, {Name: "secret"}}, Objects: []api.Object{{Name: "bank"}, {Name: "secret"}},
	}
	s := main.limit(access.Grant{Name: "g", Locks: []string{"pump"}, Objects: []string{"bank"}})
	for text, path := range map[string]string{`"applied":7`: "status", "attic": "status", "bank": "status", "pump": "locks"} {
		if got := s.expect("GET /v1/"+path, 200, text); strings.Contains(got.body, "secret") {
			t.Errorf("%s reveals too much: %s", path, got.body)
		}
	}
}

func TestGrantLimitsReports(t *testing.T) {
	req := &request{socket: newLimitedSocket(access.Grant{Name: "g"})}
	got := req.permittedReport(api.ProgramReport{Token: 1, Alone: true, Data: new(api.DataReport), Warnings: []api.ServiceWarning{{Next: "sudo x"}}})
	if !reflect.DeepEqual(got, api.ProgramReport{Token: 1}) {
		t.Errorf("got %+v", got)
	}
}

func TestGrantHasOwnIdempotencyKeys(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	key := "Idempotency-Key: " + strings.Repeat("k", 64)
	main.expect("POST /v1/propose x", 200, `"index":1,`, key)
	main.limit(access.Grant{Name: "a", Propose: true}).expect("POST /v1/propose x", 200, `"index":2,`, key)
	main.limit(access.Grant{Name: "b", Propose: true}).expect("POST /v1/propose x", 200, `"index":3,`, key)
	main.limit(access.Grant{Name: "a", Propose: true}).expect("POST /v1/propose x", 200, `"index":2,`, key)
}

func TestGrantHasOwnCapacity(t *testing.T) {
	main := serve(t, limits{requests: 1, watchers: 1, bodyBytes: 1}, historyBytes)
	greedy := main.limit(access.Grant{Name: "greedy", Propose: true})
	for range limitedSlots {
		greedy.stallUpload(limitedBodyBytes / limitedSlots)
	}
	greedy.expect("GET /v1/kv", 429, "greedy has 32 requests")
	if reason, _ := main.server.Refusal(); reason != "" {
		t.Errorf("a burst is a finding: %s", reason)
	}
	for range limitedSlots {
		greedy.lines("/v1/watch")
	}
	greedy.expect("GET /v1/watch", 429, "greedy has 32 watchers")
	if reason, _ := main.server.Refusal(); !strings.Contains(reason, "greedy") {
		t.Errorf("the finding of the full streams is %q", reason)
	}
	for _, s := range []*socket{main, main.limit(access.Grant{Name: "other", Propose: true})} {
		s.expect("POST /v1/propose x", 200, "")
		if got, _ := s.lines("/v1/watch"); got.status != 200 {
			t.Errorf("a watch at another socket gets %d", got.status)
		}
	}
}

// stallUpload returns when the agent has given a request its slot and its room, and waits for the body.
func (s *socket) stallUpload(size int) {
	s.t.Helper()
	conn, err := net.Dial("unix", s.path)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	if _, err := io.WriteString(conn, "POST /v1/propose HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: "+itoa(size)+"\r\n\r\n"); err != nil {
		s.t.Fatal(err)
	}
	if line := next(s.t, bufio.NewReader(conn)); !strings.Contains(line, "100 Continue") {
		s.t.Fatalf("got %q", line)
	}
}

func TestGrantEnds(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	revoked := main.limit(access.Grant{Name: "revoked", Propose: true})
	_, cut := revoked.lines("/v1/watch")
	_, kept := main.limit(access.Grant{Name: "kept", Propose: true}).lines("/v1/watch")
	revoked.stop()
	main.expect("POST /v1/propose later", 200, "")
	if rest, _ := io.ReadAll(cut); len(rest) > 0 {
		t.Errorf("after the revocation came %q", rest)
	}
	if line := next(t, kept); !strings.Contains(line, "later") {
		t.Errorf("the other grant got %q", line)
	}
	main.stop()
	if line := next(t, kept); !strings.Contains(line, api.CodeStopping) {
		t.Errorf("at the stop of the agent came %q", line)
	}
}

func TestGrantSocketModeFollowsNoLink(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(serve(t, limits{}, historyBytes).path, link); err != nil {
		t.Fatal(err)
	}
	if openToAll(link) == nil {
		t.Error("the main socket was opened to all users")
	}
}
