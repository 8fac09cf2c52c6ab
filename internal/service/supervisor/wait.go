package supervisor

import (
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
	return &service.Wait{Restarts: restarts, Unfinished: unfinished, Lasts: unfinished || slices.ContainsFunc(awaiting, staysDownAtBoot)}
}

// staysDownAtBoot tells what a plain device does with a part that waits.
func staysDownAtBoot(c service.Condition) bool {
	return c.Phase == service.Removed || (c.Phase == service.Suspended && !c.Policy.AtBoot)
}

// openingAfter is for a run on the last holder. tried is true if a person's start has failed meanwhile.
func openingAfter(last *service.Wait, restarts uint64, tried bool) opening {
	switch {
	case last == nil:
		return startAll
	case !last.Over && last.Restarts == restarts && !tried:
		return startNothing
	case last.Unfinished: // a job that fails again must not be repeated
		return startUpgrade
	}
	return startAll
}

func (w *workload) openingOnLastHolder(ctx context.Context) opening {
	last := w.wait.Load()
	tried := last != nil && slices.ContainsFunc(w.resources, func(r service.Resource) bool { return r.StartFailed(ctx) })
	return openingAfter(last, w.restarts(), tried)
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

var errMissedStart = errors.New("a person has tried to start it while this device had no lease")

// missedStart is called after a time in which the gate and the frozen slice have refused each start.
func (w *watcher) missedStart(ctx context.Context) bool {
	return w.waited && w.slice.Empty() && w.openingOnLastHolder(ctx) != startNothing
}

// noteWait follows a look at all parts. A unit that a package has stopped waits for no person.
func (w *watcher) noteWait(all []service.Condition, m moment) (unfinished bool) {
	awaiting := slices.DeleteFunc(slices.Clone(all), func(c service.Condition) bool {
		return !m.awaitsPerson(c.Phase) || w.parts[c.Part].upgrade
	})
	wait := waitAfter(w.wait.Load(), awaiting, !w.slice.Empty(), w.restarts())
	w.waited = wait != nil
	w.wait.Store(wait)
	return wait != nil && wait.Unfinished
}

// unfinishedDetail takes the place of the words of a failed job, which have gone with its container.
const unfinishedDetail = "a migration has not finished; after a repair or restore of the data, it " + service.WaitsFor + "docker compose up -d`"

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
