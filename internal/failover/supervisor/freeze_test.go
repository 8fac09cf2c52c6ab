package supervisor

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const anHour = 3600_000

func freezingRun(t *testing.T) *run {
	r, _, _ := newRig(t).newRun(7, held.Now()+anHour)
	r.SetFreezing(true, api.Lock{Token: 7})
	if err := r.open(); err != nil {
		t.Fatal(err)
	}
	r.pausable.Store(r)
	t.Cleanup(func() { r.Allow(0) })
	return r
}

func TestOnlyALeaseThawsAPausedRun(t *testing.T) {
	r := freezingRun(t)
	endCapture := func() {}
	for _, step := range []struct {
		what   string
		do     func()
		frozen bool
	}{
		{"a capture begins", func() { endCapture = r.workload.Pause() }, true},
		{"the pause begins", func() { _ = r.Pause() }, true},
		{"the capture ends", func() { endCapture() }, true},
		{"a resume comes too late", func() { r.Allow(held.Now()); _ = r.Resume() }, true},
		{"another capture ends", func() { r.workload.Pause()() }, true},
		{"the lease is renewed", func() { r.Allow(held.Now() + anHour) }, false},
	} {
		if step.do(); r.slice.Frozen() != step.frozen {
			t.Errorf("after %s, frozen is not %t", step.what, step.frozen)
		}
	}
}

func TestNoPartStartsDuringAPause(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := freezingRun(t)
		_ = r.Pause()
		start := func() error { return nil }
		if r.thawed(start) == nil {
			t.Error("a part starts in the frozen slice")
		}
		_ = r.Resume()
		if err := r.thawed(start); err != nil {
			t.Error(err)
		}
	})
}

func TestPeerIsOnlyFreedIfTheResetReachesIt(t *testing.T) {
	for name, c := range map[string]struct {
		away, paused time.Duration
		freed        bool
	}{
		"it is there":                  {0, time.Second, true},
		"it is away":                   {time.Hour, time.Minute, false},
		"it returns with the cluster":  {time.Minute, time.Minute + 5*time.Second, false},
		"it returns without a renewal": {time.Minute, 2 * time.Minute, true},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.paused)
			defer cancel()
			began := time.Now()
			if freed := awaitPeer(ctx, func() bool { return time.Since(began) >= c.away }); freed != c.freed {
				t.Errorf("%s: freed is %t", name, freed)
			}
		})
	}
}

// The thaw is the only event that a guard gets from a run whose containers are all annexed.
func TestLeaseIsWrittenBeforeTheThaw(t *testing.T) {
	w := newRig(t).workload
	unwritable := filepath.Join(string(w.slice), "cgroup.freeze")
	if err := errors.Join(os.Remove(unwritable), os.Mkdir(unwritable, 0o755)); err != nil {
		t.Fatal(err)
	}
	until := held.Now() + 60_000
	r, _, _ := w.newRun(7, until)
	if err := r.open(); err == nil || w.gate.Deadline() != until || w.gate.Passable() {
		t.Errorf("at the thaw, the lease ends at %d, and the gate is passable: %t (%v)", w.gate.Deadline(), w.gate.Passable(), err)
	}
}
