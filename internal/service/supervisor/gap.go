package supervisor

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/service"
)

// A person may stop the service between two runs on its last holder, as in an outage, and begin a restore. The program has
// ended by then, so the stop changes no state, and only a listener tells of it. Nobody can hear each way to stop a
// container, so for those a file that was replaced or removed counts as well. Either becomes a Wait (wait.go).

// gapExitTime fits into the time that systemd gives a supervisor for its stop.
const gapExitTime = 3 * time.Second

// gap is the time in which the last holder cannot run the service.
type gap struct {
	restarts uint64 // of the definition at its beginning
	// census returns the files that the program has left, or those that were seen so far.
	census func() tree.Census
	// hadContainers at the last look. A start that has failed may have made none.
	hadContainers bool
}

func newGap(layout tree.Layout, restarts uint64) *gap {
	counting, stop := context.WithCancel(context.Background())
	var census tree.Census
	counted := make(chan struct{})
	go func() {
		defer close(counted)
		census = tree.TakeCensus(counting, layout)
	}()
	return &gap{restarts: restarts, census: func() tree.Census {
		stop()
		<-counted
		return census
	}}
}

// openGap waits for nothing, because the caller may still have the lock.
func (w *workload) openGap(restarts uint64) {
	w.gapMu.Lock()
	defer w.gapMu.Unlock()
	if w.gap == nil {
		w.gap = newGap(service.DataLayout(w.accepted.Spec), restarts)
		go w.tendGap(context.Background())
	}
}

// tendGap follows each event of a resource, and each inspection.
func (w *workload) tendGap(ctx context.Context) {
	w.gapMu.Lock()
	defer w.gapMu.Unlock()
	if w.gap == nil {
		return
	}
	if w.ranUnder.Load() == 0 {
		w.dropGap(ctx)
		return
	}
	w.noteStops(ctx)
}

// noteStops is called with gapMu held. A package that is upgraded stops its unit, and may not start it again.
func (w *workload) noteStops(ctx context.Context) {
	for _, unit := range w.units {
		at, _ := unit.Listen(ctx) // the next inspection repeats it
		if !at.IsZero() && !w.packagesChanging() {
			w.noteStop(unitStopped, at)
		}
	}
	if w.project == nil {
		return
	}
	if stopped := w.project.Load().Stopped(); stopped.Whole {
		w.noteStop(projectStopped, stopped.At)
	} else {
		w.storeWait(w.wait.Load(), w.gap.restarts)
	}
	has, err := w.project.Load().HasContainers(ctx)
	if err != nil {
		return // the inspection reports a silent dockerd
	}
	if w.gap.hadContainers && !has {
		w.noteDeed(projectRemoved, time.Now())
	}
	w.gap.hadContainers = has
}

// noteStop lets a stop outweigh an `edgeraft service start` from before it, whose run has yet to begin.
func (w *workload) noteStop(what manualAction, at time.Time) {
	if asked := w.asked.Load(); asked != nil && at.After(asked.at) {
		w.gap.restarts = asked.restarts
	}
	w.noteDeed(what, at)
}

func (w *workload) noteDeed(what manualAction, at time.Time) {
	w.storeWait(waitAfterAction(w.wait.Load(), w.gap.restarts, what, at), w.gap.restarts)
}

// closeGap records what a person has done in it. ours is false if the folders are no longer those that the program has
// left here. After an error the gap goes on.
func (w *workload) closeGap(ctx context.Context, ours bool) error {
	w.gapMu.Lock()
	defer w.gapMu.Unlock()
	if w.gap == nil {
		return nil
	}
	w.noteStops(ctx)
	if what, matters := w.editAs(); matters && ours {
		at, err := w.gap.census().Altered(ctx)
		if err != nil {
			return err
		}
		if !at.IsZero() {
			w.noteDeed(what, at)
		}
	}
	w.dropGap(ctx)
	return nil
}

// editAs returns the meaning of an edit. Units have told whether they were stopped, and so has a project with a stopped part.
func (w *workload) editAs() (what manualAction, matters bool) {
	if w.project != nil {
		return projectEdited, len(w.project.Load().Stopped().Parts) == 0
	}
	return unitEdited, w.wait.Load().Stands(w.gap.restarts) && !w.waits()
}

// dropGap is called with gapMu held.
func (w *workload) dropGap(ctx context.Context) {
	w.gap.census()
	w.gap = nil
	for _, unit := range w.units {
		if err := unit.StopListening(ctx); err != nil {
			logf("%v", err)
		}
	}
}

// renewGap forgets what a person has done before a start.
func (w *workload) renewGap() {
	w.gapMu.Lock()
	defer w.gapMu.Unlock()
	if w.gap != nil {
		w.gap.census()
		w.gap = newGap(service.DataLayout(w.accepted.Spec), w.gap.restarts)
		w.forgetStops()
		w.noteStored(w.wait.End())
	}
}

// leaveGap hands what a person has done to the next supervisor.
func (w *workload) leaveGap() {
	ctx, cancel := context.WithTimeout(context.Background(), gapExitTime)
	defer cancel()
	if err := w.closeGap(ctx, w.ranUnder.Load() != 0); err != nil {
		logf("look for a change of the folders: %v", err)
	}
}

// editedAfterStop reports whether units must wait without --on-stop wait, because a move would take half a backup along.
func (w *workload) editedAfterStop() bool {
	if w.project != nil {
		return false
	}
	wait := w.wait.Load()
	return wait != nil && wait.Edited && !wait.Over
}
