package supervisor

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// unblockEvery is the longest time for which systemd waits for a process that it starts in a paused slice.
	unblockEvery = 100 * time.Millisecond
	// tendEvery is the pause between two rounds of the other work for a paused service.
	tendEvery = 2 * time.Second
)

// freezing has the reasons for which the slice of a run is frozen. run.mu guards it.
type freezing struct {
	allowed   bool // the end of the lease freezes the slice
	lock      api.Lock
	capturing bool // for a version of the data
	// pause lasts from Pause until Resume or the kill, and is nil otherwise.
	pause    context.Context
	endPause context.CancelFunc
}

// applyFreeze is the only place where a run thaws its slice. The caller holds mu.
func (r *run) applyFreeze() error {
	f := &r.freezing
	switch {
	case r.killed: // clear has the slice
		return nil
	case f.pause != nil || f.capturing:
		return r.slice.Freeze(true)
	case f.allowed && held.Now() >= r.until: // the guard may have frozen it
		return nil
	}
	return r.slice.Freeze(false)
}

// SetFreezing implements runner.Freezer.
func (r *run) SetFreezing(on bool, lock api.Lock) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.freezing.allowed == on {
		return
	}
	r.freezing.allowed = on
	r.freezing.lock = lock
	if err := r.tellGuard(); err != nil {
		logf("the guard does not know of the change of --freeze: %v", err)
	}
}

// tellGuard writes to the gate what is to happen at the end of the lease, and at that of this process. The
// caller holds mu.
func (r *run) tellGuard() error {
	if !r.opened || r.killed {
		return nil
	}
	if err := r.gate.SetFreezing(r.freezing.allowed); err != nil {
		return err
	}
	if r.freezing.allowed && r.steady {
		return r.keepSurvivor(r.freezing.lock)
	}
	return nil
}

// setSteady says whether all resources have been started, and none is being stopped.
func (r *run) setSteady(steady bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.steady = steady
	if !r.freezing.allowed {
		return
	}
	if err := r.tellGuard(); err != nil {
		logf("the service would not outlast its supervisor: %v", err)
	}
}

// Pause implements runner.Freezer.
func (r *run) Pause() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.killed || r.freezing.pause != nil {
		return nil
	}
	r.freezing.pause, r.freezing.endPause = context.WithCancel(context.Background())
	if err := r.applyFreeze(); err != nil {
		return fmt.Errorf("freeze the service: %w", err)
	}
	r.reconciler.changed.Wake()
	go r.tendPause(r.freezing.pause)
	return nil
}

// Resume implements runner.Freezer.
func (r *run) Resume() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.endPause()
	if err := r.applyFreeze(); err != nil {
		return fmt.Errorf("thaw the service: %w", err)
	}
	return nil
}

// endPause is called with mu held.
func (r *run) endPause() {
	if f := &r.freezing; f.pause != nil {
		f.endPause()
		f.pause = nil
		r.reconciler.changed.Wake()
	}
}

// tendPause keeps systemd from ending the units and from hanging in their slice, and the kernel from ending
// their connections.
func (r *run) tendPause(ctx context.Context) {
	go func() {
		// The first round does not wait, because the outage has used up probes since the last renewal.
		for ; ctx.Err() == nil; clock.Sleep(ctx, tendEvery) {
			_ = silence.PostponeKeepAlives(r.slice.Processes()) // Disconnect reports such errors
		}
	}()
	for _, unit := range r.units {
		go func() {
			if err := unit.FeedWatchdog(ctx); err != nil && ctx.Err() == nil {
				logf("%v", err)
			}
		}()
	}
	for clock.Sleep(ctx, unblockEvery) {
		r.slice.Unblock()
	}
}

// awaitResume waits until the run is not paused, or ctx ends.
func (r *run) awaitResume(ctx context.Context) {
	for {
		r.mu.Lock()
		f := r.freezing
		r.mu.Unlock()
		if f.pause == nil {
			return
		}
		select {
		case <-f.pause.Done():
		case <-ctx.Done():
			return
		}
	}
}
