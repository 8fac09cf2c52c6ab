package supervisor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/sys/tick"
)

const (
	// lookEvery is the pause between two looks at a service that is up, in case an event is lost.
	// lookSoon is that pause while it is not, and lookLater while a part waits for a person.
	lookEvery = 10 * time.Second
	lookSoon  = 250 * time.Millisecond
	lookLater = 2 * time.Second
	// startGrace is the time that a slow start gets.
	startGrace = runner.CheckGrace
	// migrationTime is the time after a person's start in which the crash loop of one part ends no other.
	migrationTime = time.Hour
)

// loopError ends a run in which a part has kept failing.
type loopError struct {
	cause  string
	lasted time.Duration
}

func (e loopError) Error() string { return e.cause }

// watcher restarts the parts of one run. It belongs to the goroutine of that run.
type watcher struct {
	*run
	parts    map[string]*part
	last     [][]service.Condition // of each resource
	settled  time.Time             // the end of moment.settling
	resumed  time.Time             // the end of the last pause
	retried  bool                  // this run is the restart of the whole service after a crash loop
	presumes bool                  // some of the last conditions are outdated ones
	waited   bool                  // the whole service, at the last look
	// attended is the last time at which a part waited for a person, or a person made one.
	attended time.Time
}

// watch returns when ctx ends, or when the whole service has to.
func (r *run) watch(ctx context.Context) error {
	w := &watcher{run: r, last: make([][]service.Condition, len(r.resources)), retried: r.looped}
	// The run after a crash loop gets no grace, which would only delay the move to a standby.
	if !w.retried {
		w.settled = time.Now().Add(startGrace)
	}
	r.looped = false
	r.setSteady(true)
	r.watched.Store(true)
	defer r.watched.Store(false)
	var told runner.Progress
	for opened := time.Now(); ; {
		if w.waited && r.paused() {
			r.openGap(r.restarts())
		}
		resumed := r.awaitResume(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		doubts := resumed.After(w.resumed) || (r.opening == startNothing && time.Since(opened) < doubtTime)
		if doubts && w.missedStart(ctx) {
			return errMissedStart
		}
		w.resumed = resumed
		progress, pause, err := w.look(ctx)
		if err != nil {
			r.looped = !w.retried && errors.As(err, new(loopError))
			return err
		}
		if progress != told {
			told = progress
			r.progress <- progress
		}
		after := time.After
		if pause == lookEvery { // any other pause may be the delay of a restart
			after = tick.Within
		}
		select {
		case <-r.changed:
		case <-after(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// look judges each part, and acts. It returns the state of the service, and the pause before the next look.
func (w *watcher) look(ctx context.Context) (progress runner.Progress, pause time.Duration, err error) {
	if w.project != nil {
		w.fenceHandMade(ctx)
		_ = w.project.noteRunning(ctx) // no container is restarted before it has succeeded
		w.project.started.note(lastStart{w.restarts()})
	}
	all, err := w.conditions(ctx)
	if err != nil {
		return progress, 0, err
	}
	m := circumstances{settling: len(all) > 1 && time.Now().Before(w.settled), resumed: w.resumed, packagesChanging: w.packagesChanging, waits: w.waits()}
	known := w.parts
	m.attended = slices.ContainsFunc(all, func(c service.Condition) bool { return m.awaitsPerson(c.Phase) })
	if m.attended || slices.ContainsFunc(all, func(c service.Condition) bool { return c.ByHand && known[c.Part] == nil }) {
		w.attended = time.Now()
	}
	w.parts = map[string]*part{}
	var worst verdict
	pause = lookEvery
	pausable := w.run
	for _, c := range all {
		p := known[c.Part]
		if p == nil {
			p = newPart(time.Now())
		}
		w.parts[c.Part] = p
		m.futile = func() bool { return worksBeside(p, known) && (w.mayMigrate() || (w.retried && !w.canMove(ctx))) }
		progress.Patient = progress.Patient || c.ByHand
		v, err := w.applyVerdict(ctx, p, c, m)
		if err != nil {
			return progress, 0, err
		}
		if !w.presumes {
			p.why = m.reasonOf(p)
		}
		if v.standing > worst.standing {
			progress.Why = p.why
			worst = v
		}
		if m.awaitsPerson(p.phase) {
			pause = min(pause, lookLater)
		} else if p.resting || (p.endured && !p.due.IsZero()) {
			pause = min(pause, max(time.Until(p.due), lookSoon))
		} else if v.standing != serving {
			pause = lookSoon
		}
		if p.phase == service.Changing || p.phase == service.Halted {
			pausable = nil
		}
	}
	if !w.presumes {
		why := complaint(w.noteWait(all, m))
		if why != "" && w.opening == startNothing && w.slice.Empty() && worst.standing != failing {
			worst = verdict{leave, failing, why + w.waitsFor()}
			progress.Why = reason.Reason{Cause: api.CauseAwaitsPerson}
		}
	}
	w.pausable.Store(pausable)
	progress.Up = worst.standing == serving
	progress.Failing = worst.standing == failing
	progress.Detail = worst.detail
	return progress, pause, nil
}

// mayMigrate reports whether a person has started a part so recently that the others may still wait for it.
func (w *watcher) mayMigrate() bool {
	return !w.attended.IsZero() && time.Since(w.attended) < migrationTime
}

// worksBeside reports whether a part other than p runs or starts, and is in no crash loop itself.
func worksBeside(p *part, all map[string]*part) bool {
	for _, other := range all {
		if other != p && other.phase != service.Done && other.trouble != failing {
			return true
		}
	}
	return false
}

// applyVerdict carries out the verdict on one part. An error ends the run.
func (w *watcher) applyVerdict(ctx context.Context, p *part, c service.Condition, m circumstances) (verdict, error) {
	m.now = time.Now()
	if c.Phase != p.phase && (c.Phase == service.Ended || c.Phase == service.Aborted) {
		w.quotes.note(c.Detail, c.LastWords(ctx))
	}
	v := p.judge(c, m)
	switch v.action {
	case restartPart:
		logf("%s; it starts again", v.detail)
		err := w.thawed(ctx, c.Restart)
		if errors.As(err, new(service.OlderImageError)) {
			return v, err
		}
		if err != nil && ctx.Err() == nil {
			logf("%v", err) // the next look finds that it has ended again
		}
	case restartService:
		return v, errors.New(v.detail)
	case escalate:
		return v, loopError{v.detail, m.now.Sub(p.loopSince)}
	case handOver:
		return v, errHalted
	}
	return v, ctx.Err()
}

// conditions returns the conditions of all parts. A systemd or dockerd that does not answer is no reason to
// end a service that still has processes, or needs none.
func (w *watcher) conditions(ctx context.Context) (all []service.Condition, err error) {
	needsProcess := func(c service.Condition) bool { return c.Phase != service.Done }
	w.presumes = false
	for i, r := range w.resources {
		conditions, err := r.Conditions(ctx)
		switch {
		case err == nil:
			w.last[i] = conditions
		case w.slice.Empty() && (w.last[i] == nil || slices.ContainsFunc(w.last[i], needsProcess)):
			return nil, err
		default:
			conditions = presumed(w.last[i])
			w.presumes = true
		}
		all = append(all, conditions...)
	}
	return all, nil
}

// presumed returns conditions on which nobody acts, in place of these outdated ones.
func presumed(last []service.Condition) (all []service.Condition) {
	for _, c := range last {
		if c.Phase > service.Changing {
			c.Phase = service.Changing
		}
		all = append(all, c)
	}
	return all
}
