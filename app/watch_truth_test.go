package app

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/raft"
)

// lagging is a device that applies what the cluster has acknowledged only when a read asks for it.
type lagging struct {
	*instantNode
	catchUp func()
}

func (n lagging) Barrier(ctx context.Context) error {
	n.catchUp()
	return n.instantNode.Barrier(ctx)
}

func expectLines(t *testing.T, r *bufio.Reader, want ...string) {
	t.Helper()
	for _, line := range want {
		var e api.Event
		if decode(t, next(t, r), &e); show(e) != line {
			t.Fatalf("got %q, want %q", show(e), line)
		}
	}
}

func TestWatchBeginsAtTheClustersPresent(t *testing.T) {
	for query, want := range map[string][]string{
		"":                                {"3 put valve new"},
		"?progress=true":                  {"2 current", "3 put valve new"},
		"?current=true":                   {"2 present valve shut", "2 current", "3 put valve new"},
		"?current=true&consistency=stale": {"1 present valve open", "1 current", "2 put valve new"},
	} {
		t.Run("watch"+query, func(t *testing.T) {
			s := serve(t, limits{}, historyBytes)
			s.node.contact = new(time.Duration)
			s.node.status.Cluster.Leader = "a"
			s.server.Node = lagging{s.node, func() { s.call("PUT", "/v1/kv/valve", "shut") }}
			s.call("PUT", "/v1/kv/valve", "open")
			head, r := s.lines("/v1/watch" + query)
			if stale := strings.Contains(query, "stale"); stale != (head.header.Get(api.HeaderLeaderContact) != "") {
				t.Errorf("%s: %v", query, head.header)
			}
			s.call("PUT", "/v1/kv/valve", "new")
			expectLines(t, r, want...)
		})
	}
}

func TestWatchReportsItsLeaderAndItsProgress(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.server.LeaderSilence = 10 * time.Millisecond
	noLeader := fmt.Errorf("read: %w", raft.ErrNoLeader)
	s.node.fail(noLeader)
	if got := s.call("GET", "/v1/watch?current=true&timeout=20ms", ""); got.code(t) != api.CodeNoLeader {
		t.Errorf("without a leader: %+v", got)
	}
	_, r := s.lines("/v1/watch?progress=true&prefix=door/")
	expectLines(t, r, "0 no_leader")
	s.node.fail(nil)
	expectLines(t, r, "0 current")
	s.call("PUT", "/v1/kv/other", "x")
	expectLines(t, r, "1 progress")

	long := time.Hour
	s.node.mu.Lock()
	s.node.err = noLeader
	s.node.contact = &long
	s.node.mu.Unlock()
	expectLines(t, r, "0 no_leader")
	s.node.fail(nil)
	expectLines(t, r, "1 current")
}

func TestWatchRefusesAnIndexOfAnotherLog(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.node.status.Cluster.ID = "recovered"
	s.fill(6)
	for _, opts := range []client.WatchOptions{{From: 58}, {From: 3, Cluster: "lost"}} {
		err := s.client.Watch(t.Context(), opts, func(api.Event) error { return errEnough })
		if client.Code(err) != api.CodeUnknownPosition {
			t.Errorf("%+v: %v", opts, err)
		}
	}

}
