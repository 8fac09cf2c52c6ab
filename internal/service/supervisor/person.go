package supervisor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/dpkg"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

// These functions tell the replica what a person has done to the program. They ask systemd and dockerd themselves,
// because a script may stop the program, change the folders and start it again before the next look of the run.

// suspended reports whether a person has stopped the service, so that none of its processes is left.
func (w *workload) suspended() bool {
	if !w.slice.Empty() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	m := moment{waits: w.waits()}
	for _, r := range w.resources {
		conditions, err := r.Conditions(ctx)
		// Without an answer and without a process, a missing folder must not move the service.
		if err != nil || slices.ContainsFunc(conditions, func(c service.Condition) bool { return m.awaitsPerson(c.Phase) }) {
			return true
		}
	}
	return w.project != nil && w.project.Load().JustStopped(ctx)
}

// stoppedToMove reports whether a person has stopped a unit without --on-stop wait, and no process is left. The upgrade
// of a package may keep a unit stopped for minutes, in which the standbys must follow.
func (w *workload) stoppedToMove() bool {
	switch {
	case !w.slice.Empty():
		return false
	case w.halted.Load():
		return true
	case w.waits() || !w.watched.Load():
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	for _, u := range w.units {
		if conditions, err := u.Conditions(ctx); err == nil && conditions[0].Phase == service.Halted {
			return !dpkg.Changing()
		}
	}
	return false
}

// started returns when the program has started, or the present time. Its oldest process may be much younger: a command
// that has prepared the folders has ended, and a container that was made by hand enters the slice late.
func (w *workload) started() time.Time {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	starts := []time.Time{proctree.FirstStart(w.Processes())}
	for _, u := range w.units {
		starts = append(starts, u.Started(ctx))
	}
	if w.project != nil {
		starts = append(starts, w.project.Load().Started(ctx))
	}
	return slices.MinFunc(slices.DeleteFunc(starts, time.Time.IsZero), time.Time.Compare)
}

// restarted reports whether a person has started the program after an instant.
func (w *workload) restarted(after time.Time) bool {
	asked := time.Now()
	started := w.started()
	return started.After(after) && started.Before(asked) && !w.ownStarts.since(after)
}

// seeded returns the periods in which dockerd has created the containers, and so has filled their empty volumes.
func (w *workload) seeded() (periods []tree.Period) {
	if w.project == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	for from, to := range w.project.Load().Creations(ctx) {
		periods = append(periods, tree.Period{From: from.Add(-tree.ClockTick), To: to})
	}
	return periods
}

// ownStarts remembers the starts by the supervisor. It is safe for concurrent use.
type ownStarts struct {
	mu     sync.Mutex
	active bool
	ended  time.Time
}

func (o *ownStarts) begin() (end func()) {
	o.note(true)
	return func() { o.note(false) }
}

func (o *ownStarts) note(active bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.active = active
	o.ended = time.Now()
}

func (o *ownStarts) since(instant time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.active || o.ended.After(instant)
}
