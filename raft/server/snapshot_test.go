package server

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// startSmall starts n devices that take snapshots early.
func startSmall(t *testing.T, n, snapshotBytes int) *world {
	w := start(t, n)
	w.snapshotBytes, w.trailBytes = snapshotBytes, 1<<10
	w.rebootAll()
	return w
}

func (w *world) rebootAll() {
	for _, d := range w.devices {
		w.halt(d)
	}
	for _, d := range w.devices {
		w.boot(d, nil)
	}
}

// A device was off while snapshots replaced the entries that it needs. It gets a
// snapshot, has the same state as the other devices, and keeps it over restarts.
func TestALaggardGetsASnapshot(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startSmall(t, 3, 8<<10)
		behind := w.followers()[0]
		w.halt(behind)
		rest := slices.DeleteFunc(slices.Clone(w.devices), func(d *device) bool { return d == behind })
		const n = 400
		for i := range n {
			w.mustPropose(rest[i%2], fmt.Sprint("command ", i))
		}
		if st := w.status(rest[0]); st.Snapshot == 0 || st.First < n/4 || st.LogBytes > 64<<10 {
			t.Errorf("the snapshot is at %d, the log begins at %d and has %d bytes", st.Snapshot, st.First, st.LogBytes)
		}
		w.boot(behind, nil)
		w.eventually("it has caught up", func() bool { return slices.Equal(behind.app.all(), rest[0].app.all()) })
		w.eventually("its snapshot is durable", func() bool { st := w.status(behind); return st.Snapshot > 0 && st.Stable == st.Last })
		for range 2 {
			w.rebootAll()
			w.mustPropose(behind, "after a restart")
		}
		for _, d := range w.devices {
			w.eventually("all hold the same", func() bool {
				return slices.Equal(d.app.all(), w.devices[0].app.all()) && len(d.app.all()) == n+2
			})
		}
		w.haltAll()
	})
}

// During the transfer of a snapshot, the cluster continues to commit under the
// same leader.
func TestASnapshotStarvesNobody(t *testing.T) {
	testenv.Slow(t)
	testenv.Bubble(t, func(t *testing.T) {
		w := startSmall(t, 3, 64<<10)
		behind := w.followers()[0]
		w.halt(behind)
		rest := slices.DeleteFunc(slices.Clone(w.devices), func(d *device) bool { return d == behind })
		big := string(make([]byte, 8<<10))
		for i := range 200 {
			w.mustPropose(rest[i%2], fmt.Sprint(i, big))
		}
		term := w.status(rest[0]).Term
		w.boot(behind, nil)
		for i := 0; w.status(behind).Applied < 200; i++ {
			begin := time.Now()
			w.mustPropose(rest[i%2], fmt.Sprint("meanwhile ", i))
			if took := time.Since(begin); took > time.Second {
				t.Errorf("a commit took %v", took)
			}
			if i > 50_000 {
				t.Fatal("the snapshot does not arrive")
			}
			<-time.After(10 * time.Millisecond)
		}
		if now := w.status(rest[0]).Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
		w.haltAll()
	})
}

// A new device joins a cluster whose log no longer starts with entry 1.
func TestJoiningByASnapshot(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startSmall(t, 2, 8<<10)
		for i := range 500 {
			w.mustPropose(w.devices[i%2], fmt.Sprint(i))
		}
		d := &device{id: testID(7), card: &card{delay: time.Millisecond}}
		w.devices = append(w.devices, d)
		w.boot(d, nil)
		w.eventually("it is a voter and holds all", func() bool {
			return w.status(d).Config.IsVoter(d.id) && len(d.app.all()) == 500
		})
		if st := w.status(d); st.Snapshot == 0 {
			t.Error("it got there without a snapshot")
		}
		w.haltAll()
	})
}

func TestABadSnapshotEndsTheDevice(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := start(t, 1)
		d := w.devices[0]
		w.halt(d)
		d.card.stored.Snapshot = &raft.Snapshot{
			Index: 1, Term: 1, ConfigIndex: 1, Data: []byte("not JSON"),
			Config: &raft.Configuration{Members: []raft.Member{{ID: d.id, Role: raft.Voter}}},
		}
		w.boot(d, nil)
		if err := <-d.ended; err == nil {
			t.Error("it went on")
		}
	})
}

// sizedApp has snapshots of any size.
type sizedApp struct {
	*list
	size *int
}

func (a sizedApp) Snapshot() []byte { return make([]byte, *a.size) }

// A state that is too large for a snapshot is reported until a snapshot succeeds.
func TestSnapshotTooLarge(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startSmall(t, 1, 4<<10)
		d, size := w.devices[0], raft.DefaultMaxSnapshotBytes+1
		w.halt(d)
		w.newApp = func(d *device) App { return sizedApp{d.app, &size} }
		w.boot(d, nil)
		for i := range 200 {
			w.mustPropose(d, fmt.Sprint("command ", i))
		}
		if !w.status(d).TooLarge {
			t.Error("the status does not say that the state is too large")
		}
		if err := d.Snapshot(t.Context()); !errors.Is(err, raft.ErrTooLarge) {
			t.Errorf("Snapshot returned %v", err)
		}
		size = 1
		if err := d.Snapshot(t.Context()); err != nil || w.status(d).TooLarge {
			t.Errorf("after the state has shrunk, Snapshot returned %v, and the status is %v", err, w.status(d).TooLarge)
		}
		w.haltAll()
	})
}
