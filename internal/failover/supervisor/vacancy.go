package supervisor

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// A restore may pass through a missing folder or an empty new disk, on which no run can begin. If the quorum returns in that
// moment, the last holder takes the lock all the same. A standby would otherwise start, and overwrite the restore.

// retryingData is the data as the runner sees it.
type retryingData struct {
	replicated
	s *supervisor
}

// Admit implements runner.Data. The last holder looks again and again, because it has only seconds after the return of
// the quorum, and may not know before that its copy is current.
func (d retryingData) Admit(ctx context.Context, wait time.Duration) (string, error) {
	deadline := time.Now().Add(wait)
	for d.s.ranLast() {
		if id, lacks := d.LacksFolders(); lacks && d.s.rests(ctx) {
			return id, nil
		}
		id, err := d.replicated.Admit(ctx, min(time.Until(deadline), retryPause))
		if err == nil {
			return id, nil
		}
		if ctx.Err() != nil || !time.Now().Before(deadline) {
			return id, err
		}
	}
	return d.replicated.Admit(ctx, time.Until(deadline))
}

// Take implements runner.Data. It goes on until the folders have files, or a person asks for a start.
func (d retryingData) Take(ctx context.Context, token uint64, pinned bool) error {
	if arrives := !pinned && !d.s.ranLast(); arrives {
		if err := d.s.checkArrival(ctx); err != nil {
			return err
		}
	}
	for {
		stopped := d.s.rests(ctx) // before the look at the folders, which a script fills before its start
		err := d.replicated.Take(ctx, token, pinned)
		if _, lacks := d.LacksFolders(); err == nil || !lacks || !stopped {
			return err
		}
		detail := "it was stopped, and a folder is empty or missing; after the restore it " + d.s.waitsFor()
		d.s.reporter.Set(api.ServiceStarting, detail, reason.Reason{Cause: api.CauseAwaitsPerson}, token)
		if !clock.Sleep(ctx, lookLater) {
			return ctx.Err()
		}
	}
}

// rests reports whether a person has stopped the service on this device, and has not asked for a start.
func (s *supervisor) rests(ctx context.Context) bool {
	if !s.ranLast() {
		return false
	}
	r := s.reconciler.refresh(ctx)
	return r.Resting && !r.Early
}

// waitsFor names the command with which a person starts the service.
func (w *workload) waitsFor() string {
	if w.project != nil {
		return service.WaitsFor + "docker compose up -d`"
	}
	return service.WaitsFor + "systemctl start`"
}
