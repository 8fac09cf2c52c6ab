package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// watchPause is the pause before Watch connects again.
const watchPause = 5 * time.Second

// Unit is a service unit. It implements failover.Resource.
type Unit struct {
	Manager *Manager
	Name    string
	// Slice is the slice in which the unit must run.
	Slice string

	installed installed
	stops     atomic.Int32 // the calls of Stop that are under way
	hearing   hearing
}

// ErrOverruled says that a stop has replaced a start, or was in its way.
var ErrOverruled = errors.New("a stop has overruled the start")

// Start returns when the unit has started, or cannot. The unit's own TimeoutStartSec= applies.
func (u *Unit) Start(ctx context.Context) error {
	if s, err := u.Manager.state(ctx, u.Name); err == nil && s.crashed() {
		return u.Restart(ctx) // before systemd 254, a start would wait for RestartSec=
	}
	return u.start(ctx, "StartUnit", false)
}

// Restart is Start for a unit that may run.
func (u *Unit) Restart(ctx context.Context) error { return u.start(ctx, "RestartUnit", false) }

// RestartAlone is Restart after a crash, so another crash is no error. As without edgeraft, systemd also restarts the units
// that require this one.
func (u *Unit) RestartAlone(ctx context.Context) error {
	// Their supervisors may not have seen the crash.
	u.Manager.markUnits(ctx, u.followers(ctx, crashesWith), func(s state) bool { return !s.goesOn() })
	return u.start(ctx, "RestartUnit", true)
}

func (u *Unit) start(ctx context.Context, method string, mayCrash bool) error {
	defer u.ownStart(ctx)()
	result, s, err := u.runJob(ctx, method)
	if err != nil {
		return err
	}
	seen, err := u.observe(ctx, s)
	if err != nil {
		return err
	}
	if !s.down() && !s.crashed() {
		u.resumeBystanders(ctx)
		return nil
	}
	supervised := u.Slice != ""
	if supervised && u.policy(ctx, s).Restarts {
		mayCrash = true // systemd would try again, and so does the supervisor
	}
	if s.crashed() && mayCrash {
		return nil
	}
	began := supervised && result == "done"
	if stopped := began && seen.stoppedAfterStart(); stopped || result == "canceled" {
		return fmt.Errorf("start %s: %w", u.Name, ErrOverruled)
	}
	return failover.QuotedError{Failure: u.Name + " did not start: " + seen.failure(), Quote: u.LastWords(ctx)}
}

func (u *Unit) enqueue(ctx context.Context, method string) (job dbus.ObjectPath, err error) {
	if err := u.checkPulls(ctx); err != nil {
		return "", err
	}
	u.resetFailed(ctx)
	// The mode "fail" cancels no stop that a person or a shutdown has queued.
	if err = u.Manager.call(ctx, method, u.Name, "fail").Store(&job); err == nil {
		return job, nil
	}
	var refusal dbus.Error
	if errors.As(err, &refusal) && refusal.Name == busName+".TransactionIsDestructive" {
		err = fmt.Errorf("%w: %w", ErrOverruled, err)
	}
	return "", fmt.Errorf("start %s: %w", u.Name, err)
}

// resetFailed also resets the limit on starts. It fails for a unit that is not loaded, which has neither.
func (u *Unit) resetFailed(ctx context.Context) { u.Manager.call(ctx, "ResetFailedUnit", u.Name) }

// Stop implements failover.Resource. The unit's own TimeoutStopSec= applies.
func (u *Unit) Stop(ctx context.Context) error {
	u.stops.Add(1)
	defer u.stops.Add(-1)
	defer u.resetFailed(ctx) // a killed unit would leave a standby "degraded"
	s, err := u.Manager.state(ctx, u.Name)
	for err == nil && (!s.down() || s.Job != 0) { // a start by a person may replace the job
		followers := u.followers(ctx, stopsWith)
		u.noteBystanders(ctx, followers)
		stopped := []string{listenerOf(u.Name)}
		for _, name := range followers {
			stopped = append(stopped, name, listenerOf(name))
		}
		settle := u.Manager.markUnits(ctx, stopped, state.goesOn)
		err = u.Manager.call(ctx, "StopUnit", u.Name, "replace").Err
		settle()
		if err != nil {
			return fmt.Errorf("stop %s: %w", u.Name, err)
		}
		s, err = u.Manager.await(ctx, u.Name, func(s state) bool { return s.JobType != "stop" })
	}
	return err
}

// Watch implements failover.Resource.
func (u *Unit) Watch(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		u.watch(ctx, changed)
		clock.Sleep(ctx, watchPause)
	}
}

// watch returns when the connection fails. Callers of Watch also poll, so it reports no errors.
func (u *Unit) watch(ctx context.Context, changed func()) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var paths []dbus.ObjectPath
	rules := [][]dbus.MatchOption{jobEnds} // a refused start changes no state
	for _, name := range []string{u.Name, listenerOf(u.Name)} {
		s, err := u.Manager.state(ctx, name)
		if err != nil {
			return
		}
		paths = append(paths, s.Path)
		rules = append(rules, []dbus.MatchOption{dbus.WithMatchObjectPath(s.Path), dbus.WithMatchArg(0, busName+".Unit")})
	}
	<-u.Manager.subscribe(ctx, rules, func(signal *dbus.Signal) {
		if slices.Contains(paths, signal.Path) || endOfJob(signal).unit == u.Name {
			changed()
		}
	})
}

// Logs implements failover.Resource.
func (u *Unit) Logs(ctx context.Context, lines int) ([]byte, error) {
	return command.Tail(ctx, "journalctl", "--quiet", "--no-pager", "--lines="+strconv.Itoa(lines), "--unit="+u.Name)
}
