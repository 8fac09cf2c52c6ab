package server

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// inboxFilter drops chosen messages on their way to one device.
type inboxFilter struct {
	inbox chan<- raft.Message

	mu      sync.Mutex
	drops   func(raft.Message) bool // nil drops nothing
	dropped []raft.Message
}

// filterInbox installs a filter that lasts until the device restarts.
func (w *world) filterInbox(d *device, drops func(raft.Message) bool) *inboxFilter {
	w.lan.mu.Lock()
	defer w.lan.mu.Unlock()
	f := &inboxFilter{inbox: w.lan.inbox[d.id], drops: drops}
	arrived := make(chan raft.Message, cap(f.inbox))
	w.lan.inbox[d.id] = arrived
	go func() {
		for {
			select {
			case m := <-arrived:
				f.pass(m)
			case <-w.t.Context().Done():
				return
			}
		}
	}()
	return f
}

func (f *inboxFilter) pass(m raft.Message) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.drops != nil && f.drops(m) {
		f.dropped = append(f.dropped, m)
		return
	}
	select {
	case f.inbox <- m:
	default:
	}
}

// open ends the loss of messages.
func (f *inboxFilter) open() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drops = nil
}

// firstDropped returns the oldest dropped message that matches.
func (f *inboxFilter) firstDropped(matches func(raft.Message) bool) (raft.Message, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.dropped, matches)
	if i < 0 {
		return raft.Message{}, false
	}
	return f.dropped[i], true
}

func hasBody[B any](m raft.Message) bool {
	_, ok := m.Body.(B)
	return ok
}

// readResult has the commands that a device had applied when its read returned.
type readResult struct {
	items []string
	err   error
}

// startRead returns when the device has taken the read.
func (w *world) startRead(d *device) <-chan readResult {
	ctx := timeout(w.t, 30*time.Second)
	done := make(chan readResult, 1)
	go func() {
		err := d.Barrier(ctx)
		done <- readResult{d.app.all(), err}
	}()
	synctest.Wait()
	return done
}

func (w *world) mustSee(read <-chan readResult, command string) {
	w.t.Helper()
	r := <-read
	if r.err != nil {
		w.t.Errorf("the read failed: %v", r.err)
	} else if !slices.Contains(r.items, command) {
		w.t.Errorf("stale read: %q was acknowledged before it began, but it saw %q", command, r.items)
	}
}

// The answer to a read may overtake the entries that it names.
func TestReadWaitsForLostEntries(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		follower := w.followers()[0]
		filter := w.filterInbox(follower, hasBody[raft.AppendRequest])
		w.mustPropose(w.leader(), "new")
		read := w.startRead(follower)
		time.Sleep(2 * testTick) // The other follower confirms the read meanwhile.
		filter.open()
		w.mustSee(read, "new")
	})
}

// The index in a late answer is too old for a read that began after the request.
func TestLateAnswerDoesNotServeANewerRead(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 3)
		defer w.haltAll()
		follower := w.followers()[0]
		w.mustPropose(follower, "old")
		filter := w.filterInbox(follower, func(raft.Message) bool { return true })
		older := w.startRead(follower)
		var answer raft.Message
		w.eventually("the leader answers the older read", func() (ok bool) {
			answer, ok = filter.firstDropped(hasBody[raft.ReadResponse])
			return ok
		})
		w.mustPropose(w.leader(), "new")
		newer := w.startRead(follower)

		filter.inbox <- answer
		w.mustSee(older, "old")
		synctest.Wait()
		filter.open()
		w.mustSee(newer, "new")
	})
}

// No entry follows the snapshot in a quiet cluster, so the snapshot itself must end the wait.
func TestSnapshotReleasesAWaitingRead(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startSmall(t, 3, 1<<20)
		defer w.haltAll()
		leader := w.leader()
		follower := w.followers()[0]
		w.mustPropose(follower, "old")
		filter := w.filterInbox(follower, hasBody[raft.SnapshotRequest])
		w.lan.setCut(follower.id, true)
		for i := range 50 { // These commands exceed the trail that the leader keeps.
			w.mustPropose(leader, fmt.Sprint("command ", i))
		}
		w.mustPropose(leader, "new")
		if err := leader.Snapshot(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.lan.setCut(follower.id, false)
		w.eventually("the leader sends its snapshot", func() bool {
			_, sent := filter.firstDropped(hasBody[raft.SnapshotRequest])
			return sent
		})
		read := w.startRead(follower)
		time.Sleep(2 * testTick) // The leader answers the read meanwhile.
		filter.open()
		w.mustSee(read, "new")
	})
}
