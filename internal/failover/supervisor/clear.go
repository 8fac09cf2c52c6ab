package supervisor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// killEvery is the pause between kills while systemd ends the units of a service without a lease.
	killEvery = 100 * time.Millisecond
	// undoTime is the time for which the stop commands of a unit without a process may run without a lease.
	undoTime = 10 * time.Second
	// undoMargin is kept between their end and that of the caller's time, so that they are killed in time.
	undoMargin = 500 * time.Millisecond
	// deathTime is the time for which they wait for the end of the killed processes.
	deathTime = time.Second
	deathPoll = 5 * time.Millisecond
)

// clear kills the service. After a success it has no process, and no start is under way that could bring
// one: systemd has no job for it, and a late container would enter a frozen slice.
func (w *workload) clear(ctx context.Context) error {
	if err := w.gate.Revoke(); err != nil {
		return err
	}
	fence.KillUnspared(w.gate, w.slice)
	if w.project == nil && w.slice.Frozen() {
		_ = w.slice.Freeze(false) // a process with SIGKILL runs no further instruction; the next run tries again
	}
	stopped := make(chan error, 1)
	go func() {
		w.awaitDeath()
		var errs []error
		for _, unit := range slices.Backward(w.units) {
			if unit.Idle(ctx) {
				w.spare(ctx, unit)
				errs = append(errs, w.slice.Freeze(false)) // a capture of the data may have frozen it
			}
			errs = append(errs, unit.Stop(ctx))
		}
		stopped <- errors.Join(errs...)
	}()
	for {
		select {
		case <-time.After(killEvery):
			fence.KillUnspared(w.gate, w.slice)
		case err := <-stopped:
			if err == nil && w.project != nil {
				_ = w.slice.Freeze(true) // fails before Linux 5.2, where the guard has to do
			}
			// Each step fences by itself, so none depends on the one before.
			return errors.Join(err, w.gate.SpareNone(), w.packets.spare(0), w.slice.Clear(ctx))
		}
	}
}

// awaitDeath gives up after deathTime. The end of clear reports a process that survives.
func (w *workload) awaitDeath() {
	for began := time.Now(); !w.slice.Empty() && time.Since(began) < deathTime; {
		time.Sleep(deathPoll)
	}
}

// spare lets the stop commands of an idle unit outlast the lease. What such a unit has set up, such as a
// tunnel or a mount, ends only through them. The gate is closed.
func (w *workload) spare(ctx context.Context, unit *systemd.Unit) {
	limit := undoTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(min(limit, time.Until(deadline)-undoMargin), 0)
	}
	until := held.Now() + raft.Time(limit.Milliseconds())
	// The packet gate opens second: only processes that the guard spares may send without a lease.
	if err := w.gate.Spare(unit.Name, until); err != nil {
		logf("the stop commands of %s may be killed: %v", unit.Name, err)
		return
	}
	if err := w.packets.spare(until); err != nil {
		logf("the stop commands of %s may not reach the network: %v", unit.Name, err)
	}
}
