//lint:file-ignore SA1019 This file tests the deprecated calls.

package client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// The calls of release 0.1 send the requests that they sent in that release.
func TestRequestsOfFirstRelease(t *testing.T) {
	requests := make(chan string, 1)
	c := agent(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- fmt.Sprintf("%s %s %s", r.Method, r.RequestURI, body)
		fmt.Fprint(w, `{"key":"new"}`)
	})
	sent := func(err error, want string) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if got := <-requests; got != want {
			t.Errorf("sent %q, want %q", got, want)
		}
	}
	sent(c.PromoteMember(t.Context(), "a/b"), "POST /v1/members/a%2Fb/promote ")
	sent(c.DemoteMember(t.Context(), "a"), "POST /v1/members/a/demote ")

	changed, err := c.ChangeKeys(t.Context(), api.KeyChange{Action: api.KeyRotate})
	sent(err, `POST /v1/keys {"action":"rotate"}`)
	if changed.Key != "new" {
		t.Errorf("ChangeKeys returned %+v", changed)
	}

	file, _, err := c.Backup(t.Context(), BackupOptions{Timeout: 30 * time.Second})
	sent(err, "GET /v1/backup?timeout=30s ")
	file.Close()
}

func TestWatchLinesKeepsTheText(t *testing.T) {
	want := []string{`{"index": 7, "unknown": true}`, `{"index":8}`}
	c := agent(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s\n%s\n", want[0], want[1])
	})
	var got []string
	err := c.WatchLines(t.Context(), WatchOptions{}, func(line []byte) error {
		got = append(got, string(line))
		return nil
	})
	if !slices.Equal(got, want) || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %q and %v, want %q and the end of the stream", got, err, want)
	}
}
