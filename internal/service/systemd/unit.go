package systemd

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// watchPause is the pause before Watch connects again.
const watchPause = 5 * time.Second

// Unit is a service unit. It implements service.Resource.
type Unit struct {
	Manager *Manager
	Name    string
	// Slice is the slice in which the unit must run.
	Slice string

	installed  installed
	restarting atomic.Bool // see observation
}

// Start implements service.Resource. The unit's own TimeoutStartSec= applies.
func (u *Unit) Start(ctx context.Context) error { return u.start(ctx, "StartUnit") }

// Restart is Start for a unit that may run.
func (u *Unit) Restart(ctx context.Context) error { return u.start(ctx, "RestartUnit") }

func (u *Unit) start(ctx context.Context, method string) error {
	u.restarting.Store(false)
	if err := u.enqueue(ctx, method); err != nil {
		return err
	}
	s, err := u.Manager.await(ctx, u.Name, func(s state) bool { return s.Job == 0 })
	if err != nil {
		return err
	}
	if !s.down() && !s.crashed() {
		u.resumeBystanders(ctx)
		return nil
	}
	if supervised := u.Slice != ""; supervised && s.crashed() && u.policy(ctx, s).Restarts {
		return nil // systemd would try again, and so does the supervisor
	}
	seen, err := u.observe(ctx, s)
	if err != nil {
		return err
	}
	return service.QuotedError{Failure: u.Name + " did not start: " + seen.failure(), Quote: u.lastWords(ctx)}
}

func (u *Unit) enqueue(ctx context.Context, method string) error {
	if err := u.checkPulls(ctx); err != nil {
		return err
	}
	u.resetFailed(ctx)
	// A mark that is set after this moment is for the next stop.
	mark := markOf(u.Name)
	marked := mark.isSet()
	mark.clear()
	// The mode "fail" cancels no stop that a person or a shutdown has queued.
	if err := u.Manager.call(ctx, method, u.Name, "fail").Err; err != nil {
		if marked {
			mark.set()
		}
		return fmt.Errorf("start %s: %w", u.Name, err)
	}
	return nil
}

// restartAlone does not wait for the unit, whose start may need the restart of another one. As after a
// crash without edgeraft, systemd also restarts the units that require it.
func (u *Unit) restartAlone(ctx context.Context) error {
	u.markDependents(ctx, crashesWith)
	err := u.enqueue(ctx, "RestartUnit")
	u.restarting.Store(err == nil)
	return err
}

// resetFailed also resets the limit on starts. It fails for a unit that is not loaded, which has neither.
func (u *Unit) resetFailed(ctx context.Context) { u.Manager.call(ctx, "ResetFailedUnit", u.Name) }

// Stop implements service.Resource. The unit's own TimeoutStopSec= applies.
func (u *Unit) Stop(ctx context.Context) error {
	defer u.resetFailed(ctx) // a killed unit would leave a standby "degraded"
	s, err := u.Manager.state(ctx, u.Name)
	for err == nil && (!s.down() || s.Job != 0) { // a start by a person may replace the job
		u.noteBystanders(ctx, u.markDependents(ctx, stopsWith))
		if err := u.Manager.call(ctx, "StopUnit", u.Name, "replace").Err; err != nil {
			return fmt.Errorf("stop %s: %w", u.Name, err)
		}
		s, err = u.Manager.await(ctx, u.Name, func(s state) bool { return s.JobType != "stop" })
	}
	return err
}

// Watch implements service.Resource.
func (u *Unit) Watch(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		u.watch(ctx, changed)
		clock.Sleep(ctx, watchPause)
	}
}

// watch returns when the connection fails. Callers of Watch also poll, so it reports no errors.
func (u *Unit) watch(ctx context.Context, changed func()) {
	conn, err := u.Manager.connect()
	if err != nil {
		return
	}
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return
	}
	signals := make(chan *dbus.Signal, 16)
	conn.Signal(signals)
	defer conn.RemoveSignal(signals)
	// The private bus refuses the rule, and sends all signals. A second Subscribe is refused, too.
	_ = conn.AddMatchSignalContext(ctx, dbus.WithMatchObjectPath(s.Path), dbus.WithMatchArg(0, busName+".Unit"))
	u.Manager.call(ctx, "Subscribe")
	for {
		select {
		case signal, open := <-signals:
			if !open {
				return
			}
			if signal.Path == s.Path {
				changed()
			}
		case <-ctx.Done():
			return
		}
	}
}

// Logs implements service.Resource.
func (u *Unit) Logs(ctx context.Context, lines int) ([]byte, error) {
	return command.Tail(ctx, "journalctl", "--quiet", "--no-pager", "--lines="+strconv.Itoa(lines), "--unit="+u.Name)
}
