package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// These functions tell the replica what a person has done to the program. They ask systemd and dockerd themselves,
// because a script may stop the program, change the folders and start it again before the next look of the reconciler.

// foresee returns the plan that the reconciler is about to make. The reconciler itself may be waiting for the replica.
func (s *supervisor) foresee() round {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	last := s.reconciler.latest.Load()
	f := reconcile.Facts{Boot: last.facts.Boot, AddRequest: last.facts.AddRequest}
	s.look(ctx, &f, last.Memory, s.current.Load())
	return round{Plan: reconcile.Decide(f, last.Memory), facts: f}
}

// AwaitsPerson reports whether a person has stopped the service, so that none of its processes is left.
func (s *supervisor) AwaitsPerson() bool {
	if !s.slice.Empty() {
		return false
	}
	// Without an answer and without a process, a missing folder must not move the service.
	next := s.foresee()
	return next.AwaitsPerson || unanswered(next.facts.Parts)
}

// CutShort implements replication.Program.
func (w *workload) CutShort() bool { return w.cutShort.Load() }

// StoppedToMove reports whether a person has stopped a unit with --on-stop move, and no process is left.
func (s *supervisor) StoppedToMove() bool {
	if !s.slice.Empty() || len(s.units) == 0 {
		return false
	}
	next := s.foresee()
	stopped := len(next.Memory.Held()) > 0 && !next.AwaitsPerson
	if next.End != nil && next.End.Final {
		return true
	}
	return stopped || s.halted.Load()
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
