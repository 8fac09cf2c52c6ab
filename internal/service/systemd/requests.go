package systemd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// systemd records no stop of a unit that is down, but it passes that stop on to the parts of the unit. A listener is such a
// part. It has no process, and sets a mark when it stops.

const (
	listenerPrefix = "edgeraft-listener-"
	errUnitExists  = busName + ".UnitExists"
)

func (u *Unit) listener() string { return listenerPrefix + strings.ReplaceAll(u.Name, "@", ":") }

func isListener(unit string) bool { return strings.HasPrefix(unit, listenerPrefix) }

// Listen lets TakeStop see the next stop of a unit that is down. It has to be repeated after each stop.
func (u *Unit) Listen(ctx context.Context) error {
	if err := os.MkdirAll(marksDir, 0o755); err != nil {
		return fmt.Errorf("listen for a stop of %s: %w", u.Name, err)
	}
	err := u.Manager.startTransient(ctx, u.listener(), []setting{
		{"Description", dbus.MakeVariant("edgeraft listener for a stop of " + u.Name)},
		{"DefaultDependencies", dbus.MakeVariant(false)},
		{"PartOf", dbus.MakeVariant([]string{u.Name})},
		{"After", dbus.MakeVariant([]string{u.Name})}, // so `systemctl stop` returns after the mark is set
		{"Type", dbus.MakeVariant("oneshot")},
		{"RemainAfterExit", dbus.MakeVariant(true)},
		{"ExecStart", commandSetting("/bin/true")},
		{"ExecStop", commandSetting("/bin/touch", string(markOf(u.listener())))},
	})
	if refusal := (dbus.Error{}); errors.As(err, &refusal) && refusal.Name == errUnitExists {
		return nil
	}
	return err
}

func commandSetting(args ...string) dbus.Variant {
	type line struct {
		Path          string
		Args          []string
		IgnoreFailure bool
	}
	return dbus.MakeVariant([]line{{Path: args[0], Args: args}})
}

// TakeStop returns when a person has stopped the unit since the last call, or the zero time.
func (u *Unit) TakeStop() time.Time {
	stop := markOf(u.listener())
	at := stop.setAt()
	if at.IsZero() {
		return at
	}
	stop.clear()
	if at.Sub(markOf(u.Name).setAt()).Abs() < markLife { // edgeraft has stopped a unit that this one needs
		return time.Time{}
	}
	return at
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
