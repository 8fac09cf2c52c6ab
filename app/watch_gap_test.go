package app

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// serveNewest serves keys and queues with the newest rules.
func serveNewest(t *testing.T, history int) *socket {
	s := serve(t, limits{}, history, func(n *instantNode, c *Config) {
		locks, queues := queue.WithLocks(n.store, n.store)
		n.app = envelope.New(locks)
		n.status.Cluster.ID = "c"
		c.Queues = queues
	})
	s.commit(lock.Raise(lock.KnownLevel()))
	return s
}

func (s *socket) commit(data []byte, err error) uint64 {
	s.t.Helper()
	applied, proposeErr := s.server.cluster.submitOwn(s.t.Context(), data)
	if err != nil || proposeErr != nil {
		s.t.Fatal(err, proposeErr)
	}
	return uint64(applied.Index)
}

// reloadSnapshot empties the History, as a restart does.
func (s *socket) reloadSnapshot() {
	s.node.mu.Lock()
	defer s.node.mu.Unlock()
	if err := s.node.app.Restore(s.node.app.Snapshot()); err != nil {
		s.t.Fatal(err)
	}
}

// watchToEnd returns the events up to the present, or the error.
func (s *socket) watchToEnd(opts client.WatchOptions) (events []api.Event, err error) {
	opts.Progress = true
	err = s.client.Watch(s.t.Context(), opts, func(e api.Event) error {
		switch e.Kind {
		case api.KindCurrent:
			return errEnough
		case api.KindProgress:
		default:
			events = append(events, e)
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return events, nil
	}
	return events, err
}

func showAll(events []api.Event) (lines []string) {
	for _, e := range events {
		lines = append(lines, show(e))
	}
	return lines
}

// randomLog commits keys, commands and jobs with restarts between them, and returns all events.
func (s *socket) randomLog(r *rand.Rand) (events []api.Event) {
	for step := range 30 {
		key := []string{"door/a", "door/b", "temp"}[r.IntN(3)]
		value := fmt.Append(nil, step)
		switch _, _, exists := s.node.store.Get(key); r.IntN(8) {
		case 0:
			events = append(events, api.Event{Index: s.commit(kv.Put(key, value, nil)), Kind: "put", Key: key, Bytes: api.BytesOf(value)})
		case 1:
			if index := s.commit(kv.Delete(key, nil)); exists {
				events = append(events, api.Event{Index: index, Kind: "delete", Key: key})
			}
		case 2, 3:
			command := api.Event{Index: s.commit(kv.Batch([][]byte{value, value}), nil), Kind: "command", Bytes: api.BytesOf(value)}
			events = append(events, command, command)
		case 4:
			s.reloadSnapshot()
		default:
			s.commit(queue.Command{Kind: queue.Put, Queue: "q", Attempts: 1}.Encode())
		}
	}
	return events
}

func TestWatchIsWholeOrHasMissedSomething(t *testing.T) {
	for seed := range uint64(20) {
		s := serveNewest(t, 4*eventOverhead)
		all := s.randomLog(rand.New(rand.NewPCG(seed, 0)))
		for _, opts := range []client.WatchOptions{{}, {Prefix: "door/"}, {Commands: true}} {
			for opts.From = 1; opts.From <= uint64(s.node.index); opts.From++ {
				want := slices.DeleteFunc(slices.Clone(all), func(e api.Event) bool {
					return e.Index < opts.From || !strings.HasPrefix(e.Key, opts.Prefix) || (opts.Commands && e.Key != "")
				})
				isGone := slices.ContainsFunc(want, func(e api.Event) bool { return e.Key != "" && e.Index < s.history.floor })
				got, err := s.watchToEnd(opts)
				if isGone != (client.Code(err) == api.CodeCompacted) || (!isGone && !slices.Equal(showAll(got), showAll(want))) {
					t.Fatalf("seed %d, %+v: got %q and %v, want %q", seed, opts, showAll(got), err, showAll(want))
				}
				if isGone && strings.Contains(err.Error(), "--commands") != (opts.Prefix == "") {
					t.Fatalf("seed %d, %+v: the advice is %v", seed, opts, err)
				}
			}
		}
	}
}

func TestWatchGoesOnAfterEachPosition(t *testing.T) {
	s := serveNewest(t, historyBytes)
	s.commit(kv.Txn(kv.Transaction{Then: []kv.Operation{{Kind: kv.OpPut, Key: "a", TTL: 1}, {Kind: kv.OpPut, Key: "b", TTL: 1}}}))
	s.node.now = 10 // both keys expire at the index of the batch
	s.commit(kv.Batch([][]byte{{'x'}, {'y'}, {'z'}}), nil)
	all, err := s.watchToEnd(client.WatchOptions{Position: api.Oldest})
	var positions []string
	for _, e := range all {
		positions = append(positions, e.Position)
	}
	if got, want := strings.Join(positions, " "), "2.1@c 2@c 3.1@c 3.2@c 3:1@c 3:2@c 3@c"; err != nil || got != want {
		t.Fatalf("programs have stored the positions %q, and now get %q, %v", want, got, err)
	}
	for _, commands := range []bool{false, true} {
		for i, position := range positions {
			want := slices.DeleteFunc(slices.Clone(all[i+1:]), func(e api.Event) bool { return commands && e.Key != "" })
			if got, err := s.watchToEnd(client.WatchOptions{Position: position, Commands: commands}); err != nil || !slices.Equal(showAll(got), showAll(want)) {
				t.Errorf("after %s: got %q and %v, want %q", position, showAll(got), err, showAll(want))
			}
		}
		s.reloadSnapshot()
	}
	for _, mistake := range []string{"0", "newest", "3:0@c", "0:1@c", "3:1", "-1@c", "18446744073709551615@c"} {
		s.expect("GET /v1/watch?from="+mistake, 400, "from=")
	}
	if got, err := s.watchToEnd(client.WatchOptions{Position: "3:2@c\r\n"}); err != nil || len(got) != 1 {
		t.Errorf("after a position with a line end: %d events, %v", len(got), err)
	}
	s.expect("GET /v1/watch?from=3:1@lost", 409, api.CodeUnknownPosition)
}

func TestOutrunWatchIsCountedAndOldestIsNot(t *testing.T) {
	s := serveNewest(t, eventOverhead)
	var last uint64
	for range 4 {
		last = s.commit(kv.Command(make([]byte, kv.MaxRecentBytes/3)), nil)
	}
	if got, err := s.watchToEnd(client.WatchOptions{Position: api.Oldest}); err != nil || len(got) != 2 || got[1].Index != last {
		t.Errorf("the oldest commands are %d, %v", len(got), err)
	}
	s.expect("GET /v1/watch?from=1", 410, "queue subscribe")
	if count, lately := s.server.WatchesOutrun(); count != 1 || !lately {
		t.Errorf("%d watches were outrun, lately: %t", count, lately)
	}
}

// followPastAGap lets a reader of the present keys stall while disturb runs, and returns its later events.
func followPastAGap(s *socket, disturb func()) (lines []string, err error) {
	err = s.client.Follow(s.t.Context(), client.WatchOptions{Current: true}, client.Reconnect{}, func(e api.Event) error {
		switch {
		case disturb != nil:
			disturb()
			disturb = nil
		case e.Kind == "command":
			lines = append(lines, fmt.Sprintf("%.1s", *e.Value))
		case e.Kind == api.KindCurrent:
			return errEnough
		}
		return nil
	})
	return lines, err
}

func TestPresentKeysStandInForNoCommand(t *testing.T) {
	flood := func(s *socket, commandBytes int) {
		for i := range 6 {
			s.commit(kv.Command([]byte(strings.Repeat(fmt.Sprint(i), commandBytes))), nil)
			for range 10 {
				s.commit(kv.Put("noise", make([]byte, 60_000), nil))
			}
		}
	}
	s := serveNewest(t, 100_000)
	if got, err := followPastAGap(s, func() { flood(s, 1) }); !errors.Is(err, errEnough) || strings.Join(got, "") != "012345" {
		t.Errorf("got the commands %q, and %v", got, err)
	}
	s = serveNewest(t, 100_000)
	if got, err := followPastAGap(s, func() { flood(s, kv.MaxRecentBytes/2) }); client.Code(err) != api.CodeCompacted {
		t.Errorf("got the commands %q, and %v", got, err)
	}
}

func TestStaleWatchIsCurrentOnlyWithALeader(t *testing.T) {
	for progress, contact := range map[string]*time.Duration{"": nil, "&progress=true": nil, "&progress=false": new(time.Duration)} {
		s := serve(t, limits{}, historyBytes)
		s.node.contact = contact // with a contact, the device has only just given its leader up
		s.call("PUT", "/v1/kv/valve", "open")
		s.node.fail(fmt.Errorf("read: %w", raft.ErrNoLeader))
		_, r := s.lines("/v1/watch?current=true&consistency=stale" + progress)
		expectLines(t, r, "1 present valve open", "1 progress", "0 no_leader")
		s.node.mu.Lock()
		s.node.contact = new(time.Duration)
		s.node.err = nil
		s.node.mu.Unlock()
		expectLines(t, r, "1 current")
	}
}

func TestLeaderIsLostWhileAWatchAwaitsItsConfirmation(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	s.server.LeaderSilence = 10 * time.Millisecond
	s.node.contact = new(time.Duration)
	s.server.Node = lagging{s.node, func() {
		s.node.mu.Lock()
		defer s.node.mu.Unlock()
		s.node.contact = new(time.Hour)
		s.node.hold = make(chan struct{})
	}}
	if err := s.server.cluster.confirm(t.Context()); !errors.Is(err, context.Canceled) {
		t.Errorf("the wait has not ended with the loss of the leader, but with %v", err)
	}
}
