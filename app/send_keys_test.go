package app

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/kv"
)

func TestSlowWatchSeesOneMoment(t *testing.T) {
	const keys = 5000
	s := serve(t, limits{}, historyBytes)
	s.putSmallKeys(keys)
	_, lines := s.lines("/v1/watch?current=true")
	s.expect("PUT /v1/kv/m/004998 new", 200, "")
	s.expect("DELETE /v1/kv/m/004999", 200, "")
	s.expect("PUT /v1/kv/z new", 200, "")
	var want []string
	for i := range keys {
		want = append(want, fmt.Sprintf("%d present m/%06d 1234", i+1, i))
	}
	for _, line := range append(want, "5000 current", "5001 put m/004998 new", "5002 delete m/004999", "5003 put z new") {
		var e api.Event
		if decode(t, next(t, lines), &e); show(e) != line {
			t.Fatalf("got %q, want %q", show(e), line)
		}
	}
}

func TestListInPartsIsTheListOfTheStore(t *testing.T) {
	s := serve(t, limits{valueBytes: kv.MaxValueBytes}, historyBytes)
	s.putSmallKeys(2000)
	for i, unit := range []string{"\x00", "\xff", "ä", "€\"", "x"} {
		value := strings.Repeat(unit, 200_000)
		s.expect(fmt.Sprintf("PUT /v1/kv/v%%22%d %s", i, value), 200, "")
		s.expect(fmt.Sprintf("GET /v1/kv/v%%22%d", i), 200, value)
	}
	for after, more := "", true; more; {
		found := s.node.store.List(kv.ListQuery{After: after})
		want := api.List{Applied: uint64(found.Applied)}
		for _, it := range found.Items {
			want.Items = append(want.Items, api.KeyValue{Key: it.Key, Bytes: api.BytesOf(it.Value), Index: uint64(it.Index)})
		}
		if more = found.More; more {
			want.Next = found.Items[len(found.Items)-1].Key
		}
		var out output
		if err := out.line(want); err != nil {
			t.Fatal(err)
		}
		if got := s.call("GET", "/v1/kv?after="+url.QueryEscape(after), ""); got.body != out.String() {
			t.Fatalf("after %q: %.200s, want %.200s", after, got.body, out.String())
		}
		after = want.Next
	}
}

func TestReplacedKeysBreakTheAnswer(t *testing.T) {
	for _, target := range []string{"/v1/kv", "/v1/watch?current=true"} {
		s, _ := serveFull(t)
		callers, end := s.stall(1, "GET "+target+" HTTP/1.1\r\nHost: x\r\n\r\n")
		if err := s.node.store.Restore(s.node.store.Snapshot()); err != nil {
			t.Fatal(err)
		}
		answer, err := http.ReadResponse(bufio.NewReader(callers[0]), nil)
		if err != nil {
			t.Fatal(err)
		}
		if body, err := io.ReadAll(answer.Body); err == nil || strings.Contains(string(body), api.KindCurrent) {
			t.Errorf("%s: an answer of %d bytes looks whole: %v", target, len(body), err)
		}
		end()
	}
}

func TestLargeChangeComesInParts(t *testing.T) {
	const events = 5000
	s := serve(t, limits{}, historyBytes)
	publish(s.history, 1, events)
	for i, e := range take(t, s.client, client.WatchOptions{From: 1}, events) {
		if want := fmt.Sprint("1 command  1.", i); show(e) != want || e.More != (i < events-1) {
			t.Fatalf("got %q with more=%v, want %q", show(e), e.More, want)
		}
	}
}

func TestListCostsNothingForOtherPrefixes(t *testing.T) {
	main := serve(t, limits{}, historyBytes)
	main.putSmallKeys(20_000)
	main.expect("PUT /v1/kv/z/1 x", 200, "")
	s := main.limit(access.Grant{Name: "two", Read: []string{"a/", "z/"}})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s.expect("GET /v1/kv", 200, `"items":[{"key":"z/1"`)
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 256<<10 {
		t.Errorf("a list of one key allocates %d bytes", n)
	}
}
