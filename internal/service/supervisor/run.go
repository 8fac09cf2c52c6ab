package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/fence"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/service/silence"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// clearTimeout limits one attempt to end a service. The lock is kept until one succeeds.
	clearTimeout = 30 * time.Second
	// slowStop is the time after which the status names a unit that is still stopping.
	slowStop = 10 * time.Second
)

// run is one run of a service, from the opening of the gate until its last process has ended. It
// implements runner.Process and runner.Freezer.
type run struct {
	*workload
	progress chan runner.Progress
	ended    chan runner.Exit
	stop     context.CancelFunc // asks for an orderly end
	abandon  context.CancelFunc // ends the orderly end
	opening  opening

	// frozen is held while the slice is frozen for a version of the data, and while a part is restarted.
	frozen sync.Mutex

	mu       sync.Mutex
	until    raft.Time
	opened   bool
	steady   bool
	killed   bool
	freezing freezing
}

// Start implements runner.Workload.
func (w *workload) Start(token uint64, until raft.Time) (runner.Process, error) {
	r, alive, wanted := w.newRun(until)
	go func() {
		w.busy.Lock()
		defer w.busy.Unlock()
		r.live(alive, wanted, func(ctx context.Context) error { return r.serve(ctx, token) })
	}()
	return r, nil
}

// newRun also returns contexts that end with the kill, and with the request for an orderly end.
func (w *workload) newRun(until raft.Time) (r *run, alive, wanted context.Context) {
	r = &run{workload: w, progress: make(chan runner.Progress), ended: make(chan runner.Exit, 1), until: until}
	alive, r.abandon = context.WithCancel(context.Background())
	wanted, r.stop = context.WithCancel(alive)
	return r, alive, wanted
}

// live ends the run when serve returns. The caller holds busy.
func (r *run) live(alive, wanted context.Context, serve func(context.Context) error) {
	err := serve(wanted)
	r.pausable.Store(nil)
	if wanted.Err() != nil {
		err = nil
	}
	if err != nil { // the parts may not have been stopped by a person, but by the end of dockerd
		r.noteStored(r.wait.End())
	}
	r.halted.Store(errors.Is(err, errHalted))
	r.end(alive, err)
	r.openGap(r.restarts())
	exit := runner.Exit{Err: err, Final: r.halted.Load()}
	if loop := (loopError{}); errors.As(err, &loop) {
		exit.Restarts = restartsAlone
		exit.Looped = loop.lasted
	}
	r.ended <- exit
}

func (r *run) open(token uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.killed {
		return runner.ErrLost
	}
	// The thaw wakes the guard, which must find the lease then. Annexed containers send it no event.
	if err := r.gate.Lease(r.until); err != nil {
		return fmt.Errorf("write the lease: %w", err)
	}
	if err := r.applyFreeze(); err != nil {
		return err
	}
	r.opened = true
	if err := r.packets.lease(r.until); err != nil {
		return fmt.Errorf("open the packet gate: %w", err)
	}
	if err := r.gate.Open(token, r.until); err != nil {
		return fmt.Errorf("open the start gate: %w", err)
	}
	return r.tellGuard()
}

// serve starts the resources, and watches them until the whole service has to end.
func (r *run) serve(ctx context.Context, token uint64) (err error) {
	returns := r.ranUnder.Swap(token) != 0
	if r.opening, err = r.prepare(ctx, returns); err != nil {
		return err
	}
	if err := r.open(token); err != nil {
		return err
	}
	if err := r.begin(ctx); err != nil {
		return err
	}
	return r.watch(ctx)
}

// start repeats a start that fails, beside the parts that run, if a restart of the whole service has not
// helped and no standby would take over.
func (r *run) start(ctx context.Context) error {
	retried := r.misstarted || r.looped
	for delay := plainDelay; ; delay = min(2*delay, maxDelay) {
		err := r.thawed(ctx, r.startInOrder)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || !retried || r.slice.Empty() || r.canMove(ctx) {
			return err
		}
		logf("%v; the other parts keep running, and the next start is in %v", err, delay)
		r.progress <- runner.Progress{Failing: true, Detail: err.Error(), Why: reason.Of(err)}
		r.pausable.Store(r)
		if !clock.Sleep(ctx, delay) {
			return ctx.Err()
		}
	}
}

func (r *run) startInOrder(ctx context.Context) error {
	for _, resource := range r.resources {
		start := resource.Start
		if _, isProject := resource.(*project); isProject && r.opening == startUpgrade {
			start = r.startNewImages
		}
		if err := start(ctx); err != nil {
			r.quotes.noteError(err)
			return err
		}
	}
	return nil
}

// end stops the resources in reverse order, each with its own time, and kills what is left.
func (r *run) end(alive context.Context, cause error) {
	if cause != nil {
		r.progress <- runner.Progress{Failing: errors.As(cause, new(loopError)), Detail: cause.Error(), Why: reason.Of(cause)}
	}
	r.setSteady(false)
	err := r.gate.Close()
	r.awaitResume(alive) // no stop command can run in a frozen slice
	for _, resource := range slices.Backward(r.resources) {
		// The lease may end during the stop.
		if unit, ok := resource.(*systemd.Unit); ok && err == nil && unit.Idle(alive) {
			r.spare(alive, unit)
		}
		err = errors.Join(err, r.stopResource(alive, resource))
	}
	if err != nil && alive.Err() == nil {
		logf("the service is killed, because its orderly stop failed: %v", err)
	}
	r.Allow(0)
	for !r.tryClear() {
		time.Sleep(time.Second)
	}
}

// stopResource reports a unit that is slow to stop. A unit without a stop timeout may never end, and only a
// person knows whether it may be signalled again: some programs give up their last save at a second SIGTERM.
func (r *run) stopResource(ctx context.Context, resource service.Resource) error {
	unit, isUnit := resource.(*systemd.Unit)
	if !isUnit {
		return resource.Stop(ctx)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- unit.Stop(ctx) }()
	select {
	case err := <-stopped:
		return err
	case <-time.After(slowStop):
	}
	detail := format.Command("%[1]s has not stopped yet; see `systemctl status %[1]s` on the holder. If it refuses, remove the cause, "+
		"and ask again there: `sudo systemctl kill %[1]s`", unit.Name)
	logf("%s", detail)
	r.progress <- runner.Progress{StopDelayed: true, Detail: detail, Why: reason.Reason{Cause: api.CauseSlowStop, Subject: unit.Name}}
	defer func() { r.progress <- runner.Progress{StopDelayed: true} }()
	return <-stopped
}

func (r *run) tryClear() bool {
	ctx, cancel := context.WithTimeout(context.Background(), clearTimeout)
	defer cancel()
	if err := r.clear(ctx); err != nil {
		logf("the lock is kept: %v", err)
		r.progress <- runner.Progress{Detail: "the lock is kept: " + err.Error()}
		return false
	}
	if r.project != nil {
		r.leaveContainers(ctx)
	}
	return true
}

// Allow implements runner.Process.
func (r *run) Allow(until raft.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var err error
	switch {
	case r.killed:
	case until == 0:
		r.killed = true
		err = r.gate.Revoke()
		fence.KillUnspared(r.gate, r.slice)
		r.abandon()
		r.endPause()
	case r.opened:
		r.until = until
		err = r.extend(until)
	default:
		r.until = until
	}
	if err != nil {
		logf("the guard ends the service, because its lease cannot be written: %v", err)
	}
}

// extend gives the guard and the packet gate the new end of the lease. The caller holds mu.
func (r *run) extend(until raft.Time) error {
	if err := r.gate.Extend(until); err != nil {
		return err
	}
	if err := r.packets.lease(until); err != nil {
		return err
	}
	if r.freezing.allowed && r.slice.Frozen() { // the guard may have been a moment early
		return r.applyFreeze()
	}
	return nil
}

// Silence implements runner.Process.
func (r *run) Silence(patience time.Duration) error {
	return silence.ResetAtClose(r.slice.Processes, patience)
}

// Signal implements runner.Process. A reload goes to the unit itself, through systemd.
func (r *run) Signal(sig syscall.Signal) {
	if sig == syscall.SIGTERM {
		r.stop()
	}
}

// Progress implements runner.Process.
func (r *run) Progress() <-chan runner.Progress { return r.progress }

// Ended implements runner.Process.
func (r *run) Ended() <-chan runner.Exit { return r.ended }
