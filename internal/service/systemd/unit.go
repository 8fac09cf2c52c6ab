package systemd

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

const (
	journalTimeout = 2 * time.Second
	// watchPause is the pause before Watch connects again.
	watchPause = 5 * time.Second
)

// Unit is a service unit. It implements service.Resource.
type Unit struct {
	Manager *Manager
	Name    string
	// Slice is the slice in which the unit must run.
	Slice string

	installed installed
}

// Start implements service.Resource. The unit's own TimeoutStartSec= applies.
func (u *Unit) Start(ctx context.Context) error { return u.start(ctx, "StartUnit") }

// Restart is Start for a unit that may run.
func (u *Unit) Restart(ctx context.Context) error { return u.start(ctx, "RestartUnit") }

func (u *Unit) start(ctx context.Context, method string) error {
	u.resetFailed(ctx)
	// The mode "fail" cancels no stop that a person or a shutdown has queued.
	if err := u.Manager.call(ctx, method, u.Name, "fail").Err; err != nil {
		return fmt.Errorf("start %s: %w", u.Name, err)
	}
	s, err := u.Manager.await(ctx, u.Name, func(s state) bool { return s.Job == 0 })
	if err == nil && (s.down() || s.crashed()) {
		err = fmt.Errorf("%s did not start: %s", u.Name, u.failure(ctx, s))
	}
	return err
}

// resetFailed also resets the limit on starts. It fails for a unit that is not loaded, which has neither.
func (u *Unit) resetFailed(ctx context.Context) { u.Manager.call(ctx, "ResetFailedUnit", u.Name) }

// Stop implements service.Resource. The unit's own TimeoutStopSec= applies.
func (u *Unit) Stop(ctx context.Context) error {
	defer u.resetFailed(ctx) // a killed unit would leave a standby "degraded"
	s, err := u.Manager.state(ctx, u.Name)
	for err == nil && (!s.down() || s.Job != 0) { // a start by a person may replace the job
		if err := u.Manager.call(ctx, "StopUnit", u.Name, "replace").Err; err != nil {
			return fmt.Errorf("stop %s: %w", u.Name, err)
		}
		s, err = u.Manager.await(ctx, u.Name, func(s state) bool { return s.JobType != "stop" })
	}
	return err
}

// Condition implements service.Resource.
func (u *Unit) Condition(ctx context.Context) (service.Condition, error) {
	s, err := u.Manager.state(ctx, u.Name)
	switch {
	case err != nil:
		return service.Condition{}, err
	case s.crashed():
		return service.Condition{Phase: service.Failed, Detail: u.Name + " ended: " + u.failure(ctx, s)}, nil
	case s.down() && s.Job == 0:
		return service.Condition{Phase: service.Halted, Detail: u.Name + " was stopped"}, nil
	case s.down() || s.Active == "activating" || s.Active == "deactivating":
		return service.Condition{Phase: service.Changing, Detail: u.Name + " is " + s.Active}, nil
	}
	return service.Condition{Phase: service.Up}, nil
}

// failure describes the end of a unit, with the last line that it has logged.
func (u *Unit) failure(ctx context.Context, s state) string {
	p := u.Manager.properties(ctx, s.Path)
	result := property[string](p, "Service", "Result")
	status := property[int32](p, "Service", "ExecMainStatus")
	invocation := property[[]byte](p, "Unit", "InvocationID")
	switch {
	case p.err != nil:
		return p.err.Error()
	case result == "success" && s.down():
		return "a condition or a dependency of the unit is not met"
	case result == "success" || (result == "exit-code" && status != 0):
		result = fmt.Sprintf("exit code %d", status)
	case result == "signal" && status != 0:
		result = syscall.Signal(status).String()
	}
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	// Without a journal the result has to do.
	log, _ := command.Output(ctx, "journalctl", "--quiet", "--lines=1", "--output=cat", "_SYSTEMD_INVOCATION_ID="+hex.EncodeToString(invocation))
	if line := command.LastLine(log); line != "" {
		return result + ": " + line
	}
	return result
}

// Watch implements service.Resource.
func (u *Unit) Watch(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		u.watch(ctx, changed)
		select {
		case <-time.After(watchPause):
		case <-ctx.Done():
		}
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
	return command.Output(ctx, "journalctl", "--quiet", "--no-pager", "--lines="+strconv.Itoa(lines), "--unit="+u.Name)
}
