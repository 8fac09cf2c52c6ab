package systemd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// systemd records no stop of a unit that is down, but it passes that stop on to the parts of the unit. It does record a
// refused start, but forgets a unit to which nothing refers. So three units without a process keep the evidence, also while
// no supervisor runs:
//
//   - The listener is such a part. It stays down after a stop, and comes back after a restart.
//   - The echo is another one, which always comes back. It has the time of the last of several stops.
//   - The keeper refers to the unit and to those two, and brings the echo back.

const (
	listenerPrefix = "edgeraft-listener-"
	// maxHeard limits the commands that wait for a call of Commands. The last ones count.
	maxHeard = 16
)

func listenerOf(unit string) string { return listenerPrefix + strings.ReplaceAll(unit, "@", ":") }
func echoOf(unit string) string     { return listenerOf("echo::" + unit) }
func keeperOf(unit string) string   { return listenerOf("keeper::" + unit) }

func isListener(unit string) bool { return strings.HasPrefix(unit, listenerPrefix) }

// hearing is the state of Listen and Commands.
type hearing struct {
	sync.Mutex
	on, off bool // neither before the first Listen, and after an error
	starts  int  // edgeraft's own, which are under way
	heard   []reconcile.Command
}

// cursor exists while the unit is listened to. It has the time up to which starts are dealt with, on systemd's monotonic clock.
func (u *Unit) cursor() mark { return markOf(keeperOf(u.Name)) }

func (u *Unit) skipEarlierStarts() { u.cursor().set(fmt.Sprint(monotonic())) }

func monotonic() uint64 {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // each kernel has it
	return uint64(now.Nano() / int64(time.Microsecond))
}

// Listen begins or ends the time in which Commands hears anything. That time outlasts this process.
func (u *Unit) Listen(ctx context.Context, on bool) (err error) {
	h := &u.hearing
	h.Lock()
	defer h.Unlock()
	switch {
	case on && !h.on:
		h.off = false
		err = u.startListening(ctx)
		h.on = err == nil
	case !on && !h.off:
		h.on = false
		err = u.stopListening(ctx)
		h.off = err == nil
	}
	return err
}

// Commands returns the stops of the unit while it was down, and the starts that its conditions have refused. Of several of
// one kind since the last call, it may return only the last one.
func (u *Unit) Commands(ctx context.Context) []reconcile.Command {
	h := &u.hearing
	h.Lock()
	defer h.Unlock()
	_ = u.hear(ctx) // the evidence stays, and Look reports a silent systemd
	heard := h.heard
	h.heard = nil
	return heard
}

// ownStart saves the evidence that a start overwrites, and keeps that start from passing for a person's.
func (u *Unit) ownStart(ctx context.Context) (done func()) {
	h := &u.hearing
	h.Lock()
	defer h.Unlock()
	if h.on {
		_ = u.hear(ctx) // the start fails as well
	}
	h.starts++
	return func() {
		h.Lock()
		defer h.Unlock()
		h.starts--
		if _, listens := u.cursor().read(); listens {
			u.skipEarlierStarts()
		}
	}
}

// hear moves the evidence to hearing.heard.
func (u *Unit) hear(ctx context.Context) error {
	cursor, listens := u.cursor().read()
	if !listens {
		return nil
	}
	started, err := u.refusedStart(ctx)
	if err != nil {
		return err
	}
	stopped, err := u.takeStop(ctx)
	if err != nil {
		return err
	}
	h := &u.hearing
	wishes := map[uint64]reconcile.Wish{}
	if known, _ := strconv.ParseUint(cursor, 10, 64); started > known && h.starts == 0 {
		wishes[started] = reconcile.WishStart
	}
	if stopped != 0 {
		wishes[stopped] = reconcile.WishStop
	}
	for _, at := range slices.Sorted(maps.Keys(wishes)) {
		h.heard = append(h.heard, reconcile.Command{Wish: wishes[at], Parts: []string{u.Name}})
		u.cursor().set(fmt.Sprint(at))
	}
	h.heard = h.heard[max(0, len(h.heard)-maxHeard):]
	return nil
}

// refusedStart returns the time of the last start if that was refused, or 0.
func (u *Unit) refusedStart(ctx context.Context) (uint64, error) {
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return 0, err
	}
	p := u.Manager.properties(ctx, s.Path)
	at := property[uint64](p, "Unit", "ConditionTimestampMonotonic")
	if property[bool](p, "Unit", "ConditionResult") && property[string](p, "Service", "Result") != "exec-condition" {
		return 0, p.err
	}
	return at, p.err
}

// takeStop returns the time of a person's last stop since the last call, or 0.
func (u *Unit) takeStop(ctx context.Context) (uint64, error) {
	listener, err := u.Manager.await(ctx, listenerOf(u.Name), func(s state) bool { return s.JobType != "stop" })
	if err != nil || listener.goesOn() {
		return 0, err
	}
	p := u.Manager.properties(ctx, listener.Path)
	own := markOf(listener.Name).names(p.invocation())
	at := property[uint64](p, "Unit", "ActiveExitTimestampMonotonic")
	if p.err != nil {
		return 0, p.err
	}
	if err := u.startListeners(ctx); err != nil || own {
		return 0, err
	}
	if echo, err := u.Manager.state(ctx, echoOf(u.Name)); err == nil {
		at = max(at, property[uint64](u.Manager.properties(ctx, echo.Path), "Unit", "ActiveExitTimestampMonotonic"))
	}
	markOf(u.Name).clear() // or the unit would start again with one that it needs
	return at, nil
}

func (u *Unit) startListening(ctx context.Context) error {
	if _, listens := u.cursor().read(); listens {
		return nil
	}
	u.skipEarlierStarts()
	err := u.startListeners(ctx)
	if err != nil {
		u.cursor().clear()
	}
	return err
}

func (u *Unit) startListeners(ctx context.Context) error {
	// A stop does not pass through a unit that is down, as that of postgresql.service would have to.
	stoppers := dbus.MakeVariant(u.Manager.reach(ctx, u.Name, "PartOf", "Requires", "Requisite", "BindsTo"))
	// With this order, `systemctl stop` returns after they have stopped.
	part := []setting{{"PartOf", stoppers}, {"After", stoppers}}
	if err := u.startIdle(ctx, echoOf(u.Name), part...); err != nil {
		return err
	}
	refers := setting{"Before", dbus.MakeVariant([]string{u.Name, listenerOf(u.Name), echoOf(u.Name)})}
	if u.startIdle(ctx, keeperOf(u.Name), refers, setting{"Upholds", dbus.MakeVariant([]string{echoOf(u.Name)})}) != nil {
		if err := u.startIdle(ctx, keeperOf(u.Name), refers); err != nil { // Upholds= needs systemd 249
			return err
		}
	}
	return u.startIdle(ctx, listenerOf(u.Name), part...)
}

// startIdle starts a unit without a process, and makes it if it is missing. It does not queue behind the start of another one.
func (u *Unit) startIdle(ctx context.Context, name string, settings ...setting) error {
	if u.Manager.call(ctx, "StartUnit", name, "ignore-dependencies").Err == nil {
		return nil
	}
	err := u.Manager.startTransient(ctx, name, append(settings, []setting{
		{"Description", dbus.MakeVariant("edgeraft listener for commands for " + u.Name)},
		{"DefaultDependencies", dbus.MakeVariant(false)},
		{"StartLimitIntervalUSec", dbus.MakeVariant(uint64(0))},
		{"Type", dbus.MakeVariant("oneshot")},
		{"RemainAfterExit", dbus.MakeVariant(true)},
		{"ExecStop", commandSetting("/bin/true")},
	}...))
	if err != nil {
		return err
	}
	return u.Manager.call(ctx, "StartUnit", name, "ignore-dependencies").Err
}

func (u *Unit) stopListening(ctx context.Context) error {
	if err := u.hear(ctx); err != nil {
		return err
	}
	u.cursor().clear()
	defer markOf(listenerOf(u.Name)).clear()
	for _, name := range []string{keeperOf(u.Name), echoOf(u.Name), listenerOf(u.Name)} {
		u.Manager.call(ctx, "StopUnit", name, "ignore-dependencies") // fails if there is none
		if _, err := u.Manager.await(ctx, name, func(s state) bool { return s.Job == 0 }); err != nil {
			return err
		}
	}
	return nil
}

func commandSetting(args ...string) dbus.Variant {
	type line struct {
		Path          string
		Args          []string
		IgnoreFailure bool
	}
	return dbus.MakeVariant([]line{{Path: args[0], Args: args}})
}
