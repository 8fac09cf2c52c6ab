package replica_test

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

// programView implements replica.Program.
type programView struct {
	*earlyProgram
	a *agent
}

func (p programView) Standing() replica.Standing {
	return replica.Standing{Fitness: p.a.fitness(), Stopping: p.a.stops()}
}

func (p programView) Returns() bool {
	p.a.w.mu.Lock()
	defer p.a.w.mu.Unlock()
	return p.a.restarts
}

func (p programView) Activity() replica.Activity {
	a := p.a
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if script := a.afterLook; script != nil {
		a.afterLook = nil
		defer script()
	}
	switch {
	case a.isSuspended:
		return replica.AwaitsPerson
	case a.isHalted:
		return replica.StoppedToMove
	case a.stopping:
		return replica.Stopping
	}
	return replica.Running
}

func (p programView) Started() time.Time {
	a := p.a
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if a.isSuspended || a.isHalted {
		return nextFileTime()
	}
	return a.resumedAt
}

// nextFileTime returns an instant between the times that the kernel has given files so far, and those that it will give.
func nextFileTime() time.Time {
	var now, coarse unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_REALTIME, &now) // both clocks exist
	for coarse.Nano() <= now.Nano() {
		_ = unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &coarse)
	}
	return time.Unix(coarse.Unix())
}

func (w *world) suspend(d *device) {
	w.note("%s: SUSPEND", d)
	d.isSuspended = true
}

func (w *world) resume(d *device) {
	w.note("%s: RESUME", d)
	d.isSuspended = false
	d.resumedAt = nextFileTime()
}

// meant makes the folder of the last holder the state that the service must go on with, and returns it.
func (w *world) meant(d *device) *state {
	w.must(os.Chtimes(d.folder, time.Time{}, time.Now())) // the kernel has used the real clock
	s := w.provide(d, nil)
	w.judge.record(s)
	return s
}

func (w *world) moveAside(d *device) { w.must(os.Rename(d.folder, d.folder+".bak")) }

func (w *world) clear(d *device) {
	for name := range ledger {
		w.must(os.Remove(filepath.Join(d.folder, name)))
	}
	d.editedAt = time.Now()
}

func (w *world) renew(d *device) {
	w.must(errors.Join(os.RemoveAll(d.folder), os.Mkdir(d.folder, 0o755)))
	d.editedAt = time.Now()
}

// mountEmptyDisk covers the folder with another file system.
func (w *world) mountEmptyDisk(d *device) {
	w.must(unix.Mount("tmpfs", d.folder, "tmpfs", 0, "mode=755"))
	d.editedAt = time.Now()
}

func (w *world) expectNoWarning() {
	w.t.Helper()
	for _, d := range w.devices {
		if len(d.warned) > 0 {
			w.fail("%s has warned: %v", d, d.warned)
		}
	}
}

// halt is `systemctl stop` without --on-stop wait, and a change that follows it before the service moves.
func (w *world) halt(d *device, delay time.Duration, change func()) {
	w.note("%s: HALT", d)
	d.isHalted = true
	change()
	w.meant(d)
	if delay > 0 {
		w.sleep(delay)
	}
	d.hinder(drained)
}
