package app

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/raft"
)

// show formats an event as "index kind key value".
func show(e api.Event) string {
	value, _ := e.Data() // a delete has no value
	return strings.TrimSpace(fmt.Sprintf("%d %s %s %s", e.Index, e.Kind, e.Key, value))
}

var errEnough = errors.New("enough")

// take watches until it has received n events.
func take(t *testing.T, c *client.Client, opts client.WatchOptions, n int) []api.Event {
	t.Helper()
	var events []api.Event
	err := c.Watch(t.Context(), opts, func(e api.Event) error {
		if events = append(events, e); len(events) == n {
			return errEnough
		}
		return nil
	})
	if !errors.Is(err, errEnough) {
		t.Fatalf("watching from %d: %v", opts.From, err)
	}
	return events
}

func TestWatchShowsPastAndLive(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.call("POST", "/v1/propose", "<on>")
	s.call("PUT", "/v1/kv/a/1", "\xff")
	s.call("POST", "/v1/txn", `{"then":[{"op":"put","key":"b","value":"x"},{"op":"put","key":"a/2","value":""},{"op":"delete","key":"a/1"}]}`)
	s.call("DELETE", "/v1/kv/zz", "")
	s.call("PUT", "/v1/kv/a/3?if_index=7", "no")
	s.call("DELETE", "/v1/kv/b", "")
	cases := []struct {
		opts client.WatchOptions
		want []string
	}{
		{client.WatchOptions{From: 1}, []string{"1 command  <on>", "2 put a/1 \xff", "3 put b x", "3 put a/2", "3 delete a/1", "6 delete b"}},
		{client.WatchOptions{From: 3}, []string{"3 put b x", "3 put a/2", "3 delete a/1", "6 delete b"}},
		{client.WatchOptions{From: 4}, []string{"6 delete b"}},
		{client.WatchOptions{From: 1, Prefix: "a/"}, []string{"2 put a/1 \xff", "3 put a/2", "3 delete a/1"}},
	}
	for _, c := range cases {
		var got []string
		for _, e := range take(t, s.client, c.opts, len(c.want)) {
			got = append(got, show(e))
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v: %q", c.opts, got)
		}
	}
	got := take(t, s.client, client.WatchOptions{From: 1, Prefix: "a/"}, 3)
	if got[0].More || !got[1].More || got[2].More || got[2].Term != 3 {
		t.Errorf("%+v", got)
	}
}

// lines connects a watcher without package client. It returns the header and a reader of the lines
// after it.
func (s *socket) lines(target string, headers ...string) (answer, *bufio.Reader) {
	s.t.Helper()
	conn, err := net.Dial("unix", s.path)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	req := "GET " + target + " HTTP/1.0\r\n" // HTTP/1.0 has no chunks
	for _, h := range headers {
		req += h + "\r\n"
	}
	if _, err := io.WriteString(conn, req+"\r\n"); err != nil {
		s.t.Fatal(err)
	}
	r := bufio.NewReader(conn)
	head := ""
	for !strings.HasSuffix(head, "\r\n\r\n") {
		line, err := r.ReadString('\n')
		if err != nil {
			s.t.Fatalf("%v after %q", err, head)
		}
		head += line
	}
	return parse(s.t, head), r
}

func next(t *testing.T, r *bufio.Reader) string {
	t.Helper()
	line, err := r.ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return line
}

func TestWatchWithoutFromShowsOnlyWhatIsNew(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.call("PUT", "/v1/kv/old", "x")
	head, r := s.lines("/v1/watch")
	if head.header.Get("Content-Type") != "application/x-ndjson" || head.header.Get(api.HeaderApplied) != "1" {
		t.Errorf("%v", head.header)
	}
	s.call("PUT", "/v1/kv/new", "<y>")
	if got, want := next(t, r), `{"index":2,"term":3,"kind":"put","key":"new","value":"<y>","position":"2@"}`+"\n"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestStaleWatchFromTheFutureWaits(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	_, r := s.lines("/v1/watch?from=3&consistency=stale")
	for range 3 {
		s.call("POST", "/v1/propose", "x")
	}
	if got, want := next(t, r), `{"index":3,"term":3,"kind":"command","value":"x","position":"3@"}`+"\n"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestWatchOfWhatIsGone(t *testing.T) {
	s := serve(t, limits{}, 2*(eventOverhead+1))
	for range 5 {
		s.call("PUT", "/v1/kv/x", "")
	}
	err := s.client.Watch(t.Context(), client.WatchOptions{From: 2}, func(api.Event) error { return nil })
	var answer *client.Error
	if !errors.As(err, &answer) || answer.Status != 410 || answer.Code != api.CodeCompacted || answer.ResumeFrom != 4 {
		t.Fatalf("%#v", err)
	}
	if got := take(t, s.client, client.WatchOptions{From: answer.ResumeFrom}, 2); got[0].Index != 4 {
		t.Errorf("%+v", got)
	}
}

func TestASlowWatcherIsCutOffAndCanResume(t *testing.T) {
	s := serve(t, limits{}, 256<<10)
	value := strings.Repeat("x", 32<<10)
	_, r := s.lines("/v1/watch?from=1")
	for range 100 { // much more than the history and the socket's buffer hold
		s.call("POST", "/v1/propose", value)
	}
	var seen uint64
	for {
		line := next(t, r)
		var event api.Event
		decode(t, line, &event)
		if event.Error == nil {
			if event.Index != seen+1 {
				t.Fatalf("index %d after %d", event.Index, seen)
			}
			seen = event.Index
			continue
		}
		if event.Error.Code != api.CodeCompacted || event.Error.ResumeFrom <= seen+1 {
			t.Fatalf("after %d: %s", seen, line)
		}
		resume(t, s.client, event.Error.ResumeFrom)
		break
	}
	if rest := next(t, r); rest != "" {
		t.Errorf("after the end: %.100s", rest)
	}
}

// resume watches from an index. If that index was dropped meanwhile, resume continues at the index
// in the error.
func resume(t *testing.T, c *client.Client, from uint64) {
	t.Helper()
	for range 2 {
		var first uint64
		err := c.Watch(t.Context(), client.WatchOptions{From: from}, func(e api.Event) error {
			first = e.Index
			return errEnough
		})
		var answer *client.Error
		switch {
		case errors.Is(err, errEnough) && first == from:
			return
		case errors.As(err, &answer) && answer.Code == api.CodeCompacted:
			from = answer.ResumeFrom
		default:
			t.Fatalf("resumed from %d at %d: %v", from, first, err)
		}
	}
	t.Errorf("index %d is gone too, though nothing was added", from)
}

func TestWatchersAreBounded(t *testing.T) {
	s := serve(t, limits{watchers: 1, requests: 1}, historyBytes)
	_, r := s.lines("/v1/watch")
	if got := s.call("GET", "/v1/watch", ""); got.status != 429 || got.code(t) != "too_many_requests" {
		t.Errorf("one too many: %+v", got)
	}
	s.call("PUT", "/v1/kv/a", "x") // a watcher does not count in MaxRequests
	if got := next(t, r); !strings.Contains(got, `"a"`) {
		t.Errorf("%q", got)
	}
}

// Each watcher receives every event once and in order, regardless of the entries and the number of
// reconnects. The watchers follow the rule of Client.Watch.
func TestWatchResumesWithoutGapOrRepeat(t *testing.T) {
	const changes, watchers = 400, 4
	s := serve(t, limits{}, historyBytes)
	var want []string
	var wg sync.WaitGroup
	got := make([][]string, watchers)
	for i := range watchers {
		wg.Go(func() { got[i] = reconnecting(t, s, uint64(i), changes) })
	}
	rng := rand.New(rand.NewPCG(7, 7))
	for i := range raft.Index(changes) {
		n := rng.IntN(4) // 0: an entry without events
		if i == changes-1 {
			n = 1
		}
		publish(s.history, i+1, n)
		for j := range n {
			want = append(want, fmt.Sprintf("%d command  %d.%d", i+1, i+1, j))
		}
	}
	wg.Wait()
	for i := range got {
		if !reflect.DeepEqual(got[i], want) {
			t.Errorf("watcher %d saw %d events, %d were published; %q", i, len(got[i]), len(want), got[i])
		}
	}
}

// reconnecting watches until it has received the index last. It disconnects after random numbers of
// events. If it has only a part of an index, it reads that index again.
func reconnecting(t *testing.T, s *socket, seed uint64, last uint64) []string {
	rng := rand.New(rand.NewPCG(3, seed))
	var seen, part []string
	from := uint64(1)
	for from <= last {
		left := rng.IntN(20) + 1
		part = nil
		err := s.client.Watch(context.Background(), client.WatchOptions{From: from}, func(e api.Event) error {
			part = append(part, show(e))
			if !e.More {
				seen, part, from = append(seen, part...), nil, e.Index+1
			}
			if left--; left == 0 || from > last {
				return errEnough
			}
			return nil
		})
		if !errors.Is(err, errEnough) {
			t.Errorf("watching from %d: %v", from, err)
			return seen
		}
	}
	return seen
}

// The present keys come first, then every change. This also works after the history has dropped the
// changes that created the keys.
func TestWatchFromThePresentState(t *testing.T) {
	s := serve(t, limits{}, 3*(eventOverhead+10)) // the last three changes, not the first ones
	s.call("PUT", "/v1/kv/a/2", "two")
	s.call("PUT", "/v1/kv/a/1", "one")
	s.call("PUT", "/v1/kv/.edgeraft/x", "hidden")
	s.call("PUT", "/v1/kv/b", "x")
	s.call("DELETE", "/v1/kv/b", "")
	changed := false
	var got []string
	err := s.client.Watch(t.Context(), client.WatchOptions{Current: true}, func(e api.Event) error {
		if got = append(got, show(e)); e.Kind == api.KindCurrent && !changed {
			changed = true
			s.call("DELETE", "/v1/kv/a/2", "")
			s.call("PUT", "/v1/kv/.edgeraft/x", "hidden")
			s.call("PUT", "/v1/kv/a/1", "1")
		}
		if len(got) == 5 {
			return errEnough
		}
		return nil
	})
	want := []string{"2 present a/1 one", "1 present a/2 two", "5 current", "6 delete a/2", "8 put a/1 1"}
	if !errors.Is(err, errEnough) || !reflect.DeepEqual(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	if got := take(t, s.client, client.WatchOptions{Current: true, Prefix: ".edgeraft/"}, 2); show(got[0]) != "7 present .edgeraft/x hidden" {
		t.Errorf("%+v", got)
	}
	for query, want := range map[string]string{"current=true&from=1": "bad_request", "current=1": "bad_request"} {
		if code := s.call("GET", "/v1/watch?"+query, "").code(t); code != want {
			t.Errorf("%s: %s", query, code)
		}
	}
}

// Eight watchers start with the present state while keys change. Each watcher ends with the final
// state.
func TestWatchFromThePresentStateWhileItChanges(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	var watchers sync.WaitGroup
	for range 8 {
		watchers.Go(func() {
			state := map[string]string{}
			err := s.client.Watch(t.Context(), client.WatchOptions{Current: true}, func(e api.Event) error {
				value, _ := e.Data()
				switch _, there := state[e.Key]; {
				case e.Kind == api.KindPresent && there, e.Kind == "delete" && !there:
					t.Errorf("repeated or lost: %s", show(e))
				case e.Kind == "delete":
					delete(state, e.Key)
				case e.Key == "end":
					return errEnough
				case e.Key != "":
					state[e.Key] = string(value)
				}
				return nil
			})
			if !errors.Is(err, errEnough) {
				t.Error(err)
			}
			if want := map[string]string{"k8": "198", "k9": "199"}; !reflect.DeepEqual(state, want) {
				t.Errorf("%v", state)
			}
		})
	}
	for i := range 200 {
		s.call("PUT", fmt.Sprintf("/v1/kv/k%d", i%10), itoa(i))
		if i >= 2 && i%10 > 1 {
			s.call("DELETE", fmt.Sprintf("/v1/kv/k%d", (i-2)%10), "")
		}
	}
	for i := range 8 {
		s.call("DELETE", fmt.Sprintf("/v1/kv/k%d", i), "")
	}
	s.call("PUT", "/v1/kv/end", "")
	watchers.Wait()
}
