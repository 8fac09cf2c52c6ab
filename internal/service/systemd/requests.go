package systemd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// systemd records no stop of a unit that is down, but it passes that stop on to the parts of the unit. A listener is such a
// part. It has no process, and sets a mark when it stops.

const listenerPrefix = "edgeraft-listener-"

func (u *Unit) listener() string { return listenerPrefix + strings.ReplaceAll(u.Name, "@", ":") }

func isListener(unit string) bool { return strings.HasPrefix(unit, listenerPrefix) }

// Listen returns when a person has stopped the unit since the last call, or the zero time. The unit must be down.
func (u *Unit) Listen(ctx context.Context) (stopped time.Time, err error) {
	stop := markOf(u.listener())
	marked := stop.isSet()
	s, err := u.Manager.state(ctx, u.listener())
	switch {
	case err != nil:
		return time.Time{}, err
	case s.Job != 0:
		return time.Time{}, nil // the next call sees what the job has done
	case s.down():
		return u.takeStop(), u.startListener(ctx)
	case marked: // by a restart
		stop.clear()
	}
	return time.Time{}, nil
}

func (u *Unit) takeStop() time.Time {
	stop := markOf(u.listener())
	at := stop.setAt()
	stop.clear()
	if at.IsZero() || at.Sub(markOf(u.Name).setAt()).Abs() < markLife { // edgeraft has stopped a unit that this one needs
		return time.Time{}
	}
	markOf(u.Name).clear() // or the unit would start again with that one
	return at
}

func (u *Unit) startListener(ctx context.Context) error {
	if err := os.MkdirAll(marksDir, 0o755); err != nil {
		return fmt.Errorf("listen for a stop of %s: %w", u.Name, err)
	}
	// A stop does not pass through a unit that is down, as that of postgresql.service would have to.
	stoppers := u.Manager.reach(ctx, u.Name, "PartOf", "Requires", "Requisite", "BindsTo")
	return u.Manager.startTransient(ctx, u.listener(), []setting{
		{"Description", dbus.MakeVariant("edgeraft listener for a stop of " + u.Name)},
		{"DefaultDependencies", dbus.MakeVariant(false)},
		{"PartOf", dbus.MakeVariant(stoppers)},
		{"After", dbus.MakeVariant(stoppers)}, // so `systemctl stop` returns after the mark is set
		{"Type", dbus.MakeVariant("oneshot")},
		{"RemainAfterExit", dbus.MakeVariant(true)},
		{"ExecStart", commandSetting("/bin/true")},
		{"ExecStop", commandSetting("/bin/touch", string(markOf(u.listener())))},
	})
}

func commandSetting(args ...string) dbus.Variant {
	type line struct {
		Path          string
		Args          []string
		IgnoreFailure bool
	}
	return dbus.MakeVariant([]line{{Path: args[0], Args: args}})
}

// StopListening undoes Listen.
func (u *Unit) StopListening(ctx context.Context) error {
	defer markOf(u.listener()).clear()
	if u.Manager.call(ctx, "StopUnit", u.listener(), "replace").Err != nil {
		return nil // there is none
	}
	_, err := u.Manager.await(ctx, u.listener(), func(s state) bool { return s.Job == 0 })
	return err
}

// RefusedStart implements service.Resource. systemd forgets a unit that is down, so only the journal tells that the gate has
// refused its last start.
func (u *Unit) RefusedStart(ctx context.Context) time.Time {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	line, err := command.Output(ctx, "journalctl", "--quiet", "--boot", "--lines=1", "--output=json", "_PID=1", "UNIT="+u.Name, "JOB_TYPE=start", "JOB_TYPE=stop")
	var last struct {
		Job string `json:"JOB_TYPE"`
		At  int64  `json:"__REALTIME_TIMESTAMP,string"`
	}
	if err != nil || json.Unmarshal(line, &last) != nil || last.Job != "start" {
		return time.Time{}
	}
	if s, err := u.Manager.state(ctx, u.Name); err != nil || !s.down() || s.Job != 0 {
		return time.Time{}
	}
	return time.UnixMicro(last.At)
}
