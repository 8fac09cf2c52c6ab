package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// These functions tell the replica what a person has done to the program. They ask systemd and dockerd themselves,
// because a script may stop the program, change the folders and start it again before the next look of the run.

// AwaitsPerson reports whether a person has stopped the service, so that none of its processes is left.
func (w *workload) AwaitsPerson() bool {
	if !w.slice.Empty() {
		return false
	}
	if wait := w.wait.Load(); wait != nil && !wait.Over {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	m := circumstances{waits: w.waits()}
	for _, r := range w.resources {
		conditions, err := r.Conditions(ctx)
		// Without an answer and without a process, a missing folder must not move the service.
		if err != nil || slices.ContainsFunc(conditions, func(c service.Condition) bool { return m.awaitsPerson(c.Phase) }) {
			return true
		}
	}
	return w.project != nil && w.project.Load().JustStopped(ctx)
}

// StoppedToMove reports whether a person has stopped a unit without --on-stop wait, and no process is left. The upgrade
// of a package may keep a unit stopped for minutes, in which the standbys must follow.
func (w *workload) StoppedToMove() bool {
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
			return !w.packagesChanging()
		}
	}
	return false
}

// RecordedStart returns when the first unit or container of the present run has started, or zero if none runs.
func (w *workload) RecordedStart() time.Time {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	var starts []time.Time
	for _, u := range w.units {
		starts = append(starts, u.Started(ctx))
	}
	if w.project != nil {
		starts = append(starts, w.project.Load().Started(ctx))
	}
	if starts = slices.DeleteFunc(starts, time.Time.IsZero); len(starts) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(starts, time.Time.Compare)
}
