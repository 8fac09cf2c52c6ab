package supervisor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
)

// A person who has stopped all parts, or whose migration has failed, may be restoring the folders. If that run ends, as
// in an outage, the next one on this device goes on waiting. The program would otherwise start on half a backup.

// waitAfter returns nil unless the service as a whole waits. awaiting has the parts that wait for a person.
func waitAfter(before *service.Wait, awaiting []service.Condition, hasProcess bool, restarts uint64) *service.Wait {
	aborted := slices.ContainsFunc(awaiting, func(c service.Condition) bool { return c.Phase == service.Aborted })
	unfinished := aborted || (before != nil && before.Unfinished)
	if len(awaiting) == 0 || (hasProcess && !unfinished) {
		return nil
	}
	next := service.Wait{Restarts: restarts, Unfinished: unfinished, Lasts: unfinished || slices.ContainsFunc(awaiting, staysDownAtBoot)}
	if before.Stands(restarts) {
		next.Since = before.Since
		next.Edited = before.Edited
	}
	// Scripts rely on `data import` to start a project after `docker compose stop`.
	onlyStopped := !slices.ContainsFunc(awaiting, func(c service.Condition) bool { return c.Phase != service.Suspended })
	next.UntilChoice = !unfinished && (onlyStopped || next.Edited)
	return &next
}

// manualAction is what a person has done between two runs (gap.go).
type manualAction int

const (
	unitStopped    manualAction = iota
	unitEdited                  // after its stop, which would otherwise hand half a backup to a standby
	projectStopped              // so that none of its parts can run
	projectRemoved              // by `docker compose down`
	projectEdited               // perhaps after a stop
)

// waitAfterAction returns the Wait that follows a manualAction at an instant.
func waitAfterAction(before *service.Wait, restarts uint64, what manualAction, at time.Time) *service.Wait {
	next := service.Wait{Restarts: restarts}
	stands := before.Stands(restarts)
	if stands {
		next = *before
	} else if before != nil {
		next.Unfinished = before.Unfinished
	}
	switch what {
	case unitStopped:
		next.Since = at.UnixNano()
	case unitEdited:
		next.Edited = true
		next.UntilChoice = true
	case projectStopped:
		next.Since = at.UnixNano()
		next.Edited = false
		next.UntilChoice = next.UntilChoice || (!stands && !next.Unfinished)
	case projectRemoved: // the containers have taken the traces of earlier starts along
		next.Lasts = true
		next.Edited = false
		next.UntilChoice = false
	case projectEdited:
		next.Since = at.UnixNano()
		if !stands {
			next.Edited = true
			next.Lasts = true
			next.UntilChoice = !next.Unfinished
		}
	}
	next.Lasts = next.Lasts || next.Unfinished
	return &next
}

// staysDownAtBoot tells what a plain device does with a part that waits.
func staysDownAtBoot(c service.Condition) bool {
	return c.Phase == service.Removed || (c.Phase == service.Suspended && !c.Policy.AtBoot)
}

// openingAfter is for a run on the last holder. tried is the time of the last start that was refused. chosen is true if
// the run begins on a state that a person has chosen.
func openingAfter(last *service.Wait, restarts uint64, tried time.Time, chosen bool) opening {
	switch {
	case last == nil:
		return startAll
	case last.Stands(restarts) && tried.Before(time.Unix(0, last.Since)) && (!chosen || !last.UntilChoice):
		return startNothing
	case last.Unfinished: // a job that fails again must not be repeated
		return startUpgrade
	}
	return startAll
}

func (w *workload) openingOnLastHolder(ctx context.Context, chosen bool) opening {
	last := w.wait.Load()
	if last == nil {
		return startAll
	}
	var tried time.Time
	for _, r := range w.resources {
		if at := r.RefusedStart(ctx); at.After(tried) {
			tried = at
		}
	}
	return openingAfter(last, w.restarts(), tried, chosen)
}

// restarts counts the commands that have asked for a start, up to the present run.
func (w *workload) restarts() uint64 {
	if spec := w.competesAs.Load(); spec != nil {
		return spec.Restarts
	}
	return 0
}

// doubtTime is the time after the opening of the gate in which the news of a start from just before it may still arrive.
const doubtTime = 5 * time.Second

var errMissedStart = errors.New("it was started by hand while this device had no lease")

// missedStart is called after a time in which the gate and the frozen slice have refused each start.
func (w *watcher) missedStart(ctx context.Context) bool {
	return w.closeGap(ctx, true) == nil && w.waited && w.slice.Empty() && w.openingOnLastHolder(ctx, false) != startNothing
}

// noteWait follows a look at all parts. A unit that a package has stopped waits for no person.
func (w *watcher) noteWait(all []service.Condition, m circumstances) *service.Wait {
	awaiting := slices.DeleteFunc(slices.Clone(all), func(c service.Condition) bool {
		return !m.awaitsPerson(c.Phase) || w.parts[c.Part].upgrade
	})
	before := w.wait.Load()
	if before != nil && w.project != nil && w.project.Load().Migrated() {
		before.Unfinished = false // a part may stay stopped for good
	}
	wait := waitAfter(before, awaiting, !w.slice.Empty(), w.restarts())
	w.waited = wait != nil
	w.storeWait(cmp.Or(wait, partialWait(awaiting, w.restarts())), w.restarts())
	return wait
}

// complaint returns the reason for a wait that a person may not expect, or "". waitsFor ends the sentence.
func complaint(wait *service.Wait) string {
	switch {
	case wait == nil:
		return ""
	case wait.Unfinished: // the words of the failed job have gone with its container
		return "a migration has not finished; after a repair or restore of the data, it "
	case wait.Edited:
		return "its files were changed while it was down, perhaps by a restore; it "
	}
	return ""
}

// shareUnfinished keeps a standby that takes over from repeating a failed migration again and again.
func (s *supervisor) shareUnfinished(ctx context.Context) {
	wait := s.wait.Load()
	unfinished := wait != nil && wait.Unfinished
	if unfinished == s.project.known().Unfinished || (!unfinished && !s.watched.Load()) {
		return
	}
	_ = s.project.redefine(ctx, func(spec *service.Spec) bool { // the next inspection repeats it
		spec.Unfinished = unfinished
		return true
	})
}
