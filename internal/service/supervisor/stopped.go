package supervisor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// The parts of a project that a person has stopped stay down for as long as the service stays on this device. The project
// knows them, and the Wait hands them to the next supervisor.

// Watch also hears the commands for which dockerd has no event.
func (p *project) Watch(ctx context.Context, changed func()) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	commands := p.listener.Commands(ctx)
	heard := wakeup.New()
	tasks.Go(func() {
		defer close(heard)
		for typed := range commands {
			if p.Load().Note(ctx, typed) {
				heard.Wake()
			}
		}
	})
	tasks.Go(func() { // changed may take seconds, in which the next command must count
		for range heard {
			changed()
		}
	})
	p.Load().Watch(ctx, changed)
}

// storeWait adds the stopped parts. wait is nil unless the service as a whole waits.
func (w *workload) storeWait(wait *service.Wait, restarts uint64) {
	if w.project != nil {
		wait = withStopped(wait, w.project.Load().Stopped(), restarts)
	}
	w.noteStored(w.wait.Store(wait))
}

// noteStored leaves an error to the inspection. The next look at the parts stores the Wait again.
func (w *workload) noteStored(err error) { w.unstored.Store(&err) }

// stopWarnings tells where a stop would not be honoured. down is true if this device is the last holder, and a program has
// ended there. At other times dockerd tells of each stop, so a kernel without fanotify needs no person.
func (w *workload) stopWarnings(down bool) (all []api.ServiceWarning) {
	var unstored, unheard error
	if last := w.unstored.Load(); last != nil {
		unstored = *last
	}
	if w.project != nil {
		unstored = cmp.Or(unstored, w.project.recordJobs())
		unheard = w.project.listener.Renew()
	}
	if wait := w.wait.Load(); unstored != nil && wait != nil && wait.Lasts {
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStopUnsaved,
			Text:  "a reboot may start what you have stopped: " + unstored.Error(),
			Next:  "df -h " + service.AcceptedDir,
		})
	}
	if unheard != nil && down {
		all = append(all, api.ServiceWarning{
			Cause: api.CauseStopUnheard,
			Text:  "`docker stop` does not keep a container down that has ended already: " + unheard.Error(),
			Next:  compose.CommandLine(w.acceptedSpec(), "down") + "   (before a restore)",
		})
	}
	return all
}

func withStopped(wait *service.Wait, stopped compose.Stopped, restarts uint64) *service.Wait {
	if wait == nil && len(stopped.Parts) == 0 {
		return nil
	}
	next := service.Wait{Restarts: restarts, Over: true}
	if wait != nil {
		next = *wait
	}
	next.Stopped = strings.Join(stopped.Parts, " ")
	next.Lasts = next.Lasts || stopped.Lasts
	return &next
}

// partialWait keeps the stopped parts over a boot if one of them was removed, whatever its restart policy.
func partialWait(awaiting []service.Condition, restarts uint64) *service.Wait {
	if !slices.ContainsFunc(awaiting, func(c service.Condition) bool { return c.Phase == service.Removed }) {
		return nil
	}
	return &service.Wait{Restarts: restarts, Over: true, Lasts: true}
}

// recallStops is for the start of the supervisor. restarts is that of the last run.
func (w *workload) recallStops(restarts uint64) {
	w.asked.Store(&startOrder{restarts: restarts})
	if wait := w.wait.Load(); w.project != nil && wait != nil && wait.Restarts == restarts {
		w.project.Load().NoteStop(time.Now(), strings.Fields(wait.Stopped)...)
	}
}

func (w *workload) forgetStops() {
	if w.project != nil {
		w.project.Load().ForgetStops(time.Now())
	}
}

// startOrder is the last command of edgeraft that has asked for a start.
type startOrder struct {
	restarts uint64
	at       time.Time // when this device has heard of it
}

func (w *workload) noteStartOrder(spec *service.Spec) {
	if last := w.asked.Load(); spec != nil && (last == nil || last.restarts != spec.Restarts) {
		w.forgetStops()
		w.asked.Store(&startOrder{spec.Restarts, time.Now()})
	}
}

// holdOtherImages is for a start beside a stopped part, which applies no tag. A new image might migrate half a restore.
func (p *project) holdOtherImages(ctx context.Context) error {
	if len(p.Load().Stopped().Parts) == 0 {
		return nil
	}
	if err := p.noteRunning(ctx); err != nil {
		return err
	}
	return p.Load().HoldOtherImages(ctx, p.lastRun())
}

// postpone lets the parts that nobody has stopped follow the start of the others, unless the wait has a further reason.
func (r *run) postpone(ctx context.Context) {
	if len(r.project.Load().Stopped().Parts) > 0 && complaint(r.wait.Load()) == "" {
		r.project.Load().Postpone(ctx)
	}
}
