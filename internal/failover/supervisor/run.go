package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/reason"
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
	token    uint64

	// frozen is held while the slice is frozen for a version of the data. Each start of a part holds it for reading.
	frozen sync.RWMutex

	mu       sync.Mutex
	until    raft.Time
	opened   bool
	steady   bool
	killed   bool
	ending   *reconcile.Ending // nil until the run ends
	freezing freezing
}

// Start implements runner.Workload.
func (w *workload) Start(token uint64, until raft.Time) (runner.Process, error) {
	r, alive, wanted := w.newRun(token, until)
	go r.live(alive, wanted, r.serve)
	return r, nil
}

// newRun also returns contexts that end with the kill, and with the request for an orderly end.
func (w *workload) newRun(token uint64, until raft.Time) (r *run, alive, wanted context.Context) {
	r = &run{workload: w, token: token, progress: make(chan runner.Progress), ended: make(chan runner.Exit, 1), until: until}
	alive, r.abandon = context.WithCancel(context.Background())
	wanted, r.stop = context.WithCancel(alive)
	w.cutShort.Store(false)
	w.current.Store(r)
	return r, alive, wanted
}

// live ends the run when serve returns.
func (r *run) live(alive, wanted context.Context, serve func(context.Context)) {
	serve(wanted)
	ending := r.finish(reconcile.Ending{})
	r.end(alive, ending)
	r.ended <- runner.Exit{Err: ending.Err, Final: ending.Final, Restarts: ending.Restarts, Looped: ending.Looped}
}

// finish asks for the end of the run, and returns the first reason that was given for it.
func (r *run) finish(why reconcile.Ending) reconcile.Ending {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ending = cmp.Or(r.ending, &why)
	r.halted.Store(r.ending.Final)
	r.stop()
	return *r.ending
}

func (r *run) role() reconcile.Role {
	r.mu.Lock()
	defer r.mu.Unlock()
	expired := held.Now() >= r.until // the guard may be ahead of the runner
	switch {
	case r.killed || r.ending != nil:
		return reconcile.Leaving
	case !r.opened:
		return reconcile.Preparing
	case r.freezing.pause != nil || expired:
		return reconcile.Paused
	}
	return reconcile.Holding
}

func (r *run) hasOpened() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.opened
}

// follow takes what a run must not miss of a round.
func (r *run) follow(decided round) {
	if decided.End != nil {
		r.finish(*decided.End)
	}
	if decided.facts.Role == reconcile.Holding && !decided.PartsChanging {
		r.pausable.Store(r)
	} else {
		r.pausable.Store(nil)
	}
}

func (r *run) open() error {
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
	if err := r.gate.Open(r.token, r.until); err != nil {
		return fmt.Errorf("open the start gate: %w", err)
	}
	return r.tellGuard()
}

// serve opens the gate, behind which the reconciler starts the parts.
func (r *run) serve(ctx context.Context) {
	r.reconciler.await(ctx, func(decided *round) bool { return decided.Ready })
	if ctx.Err() != nil {
		return
	}
	if err := r.open(); err != nil {
		r.finish(reconcile.Ending{Err: err})
	}
	r.watch(ctx)
}

// watch passes the status on to the runner, until ctx ends.
func (r *run) watch(ctx context.Context) {
	var told runner.Progress
	steady := sync.OnceFunc(func() { r.setSteady(true) })
	r.reconciler.await(ctx, func(decided *round) bool {
		if decided.facts.Role != reconcile.Holding || decided.End != nil {
			return false
		}
		if decided.atRest() {
			steady()
		}
		if progress := progressOf(decided.Status); progress != told {
			told = progress
			r.progress <- progress
		}
		return false
	})
}

func progressOf(s reconcile.Status) runner.Progress {
	p := runner.Progress{Up: s.Standing == reconcile.Serving, Failing: s.Standing == reconcile.Failing, Detail: s.Detail, Patient: s.Patient}
	switch {
	case s.AwaitsPerson:
		p.Why.Cause = api.CauseAwaitsPerson
	case s.Partial:
		p.Why.Cause = api.CausePartFails
	}
	return p
}

// end stops the resources in reverse order, each with its own time, and kills what is left.
func (r *run) end(alive context.Context, why reconcile.Ending) {
	r.cutShort.Store(alive.Err() != nil || !r.slice.Empty())
	if why.Err != nil {
		r.progress <- runner.Progress{Failing: why.Restarts > 0, Detail: why.Err.Error(), Why: reason.Of(why.Err)}
	}
	r.setSteady(false)
	r.settle(func(decided *round) bool {
		return !slices.ContainsFunc(decided.facts.Busy, func(a reconcile.Action) bool { return a.Verb != reconcile.Publish })
	})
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
	if r.afterStop != nil {
		r.afterStop(alive)
	}
	r.Allow(0)
	for !r.tryClear() {
		time.Sleep(time.Second)
	}
	r.current.Store(nil)
	r.reconciler.changed.Wake()
	if r.project != nil { // no container of a person is left behind
		r.settle((*round).atRest)
	}
}

// settle gives up on a systemd or dockerd that does not answer, which must not keep the lock here.
func (r *run) settle(enough func(*round) bool) {
	ctx, cancel := context.WithTimeout(context.Background(), clearTimeout)
	defer cancel()
	r.reconciler.await(ctx, enough)
}

// stopResource reports a unit that is slow to stop. A unit without a stop timeout may never end, and only a
// person knows whether it may be signalled again: some programs give up their last save at a second SIGTERM.
func (r *run) stopResource(ctx context.Context, resource failover.Resource) error {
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
