package systemd

import (
	"context"
	"fmt"
	"math"
	"os"
	"syscall"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// A frozen unit's watchdog is reset feedsPerWatchdog times within its time, and after maxFeedPause.
	feedsPerWatchdog = 4
	maxFeedPause     = time.Second
	// guardWeight is the CPUWeight= of the supervisor's unit.
	guardWeight = uint64(300)
)

// freezable tells whether a freeze ends all that a unit does.
type freezable struct {
	unit string
	// undoes: the unit may stay active without a process, and has stop commands.
	undoes bool
}

func readFreezable(p *properties, unit string) freezable {
	remains := property[bool](p, "Service", "RemainAfterExit") && property[string](p, "Service", "Type") != "forking"
	stops := func(setting string) bool { return len(property[[]execCommand](p, "Service", setting)) > 0 }
	return freezable{unit: unit, undoes: remains && (stops("ExecStop") || stops("ExecStopPost"))}
}

// Unfreezable returns the reason why a freeze would not fence the unit, or nil.
func (f freezable) Unfreezable() error {
	if f.undoes {
		return fmt.Errorf("%s cannot be paused: it works without a process, and only its stop commands end that", f.unit)
	}
	return nil
}

// FeedWatchdog resets the watchdog of a frozen unit until ctx ends. Otherwise WatchdogSec= would end the unit.
// Only root may speak for its main process.
func (u *Unit) FeedWatchdog(ctx context.Context) error {
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return err
	}
	p := u.Manager.properties(ctx, s.Path)
	limit := property[uint64](p, "Service", "WatchdogUSec")
	pid := property[uint32](p, "Service", "MainPID")
	if p.err != nil {
		return p.err
	}
	if pid == 0 || limit == 0 || limit == math.MaxUint64 {
		return nil // it does not run, or has no watchdog
	}
	every := time.Duration(min(limit/feedsPerWatchdog, uint64(maxFeedPause.Microseconds()))) * time.Microsecond
	for ctx.Err() == nil {
		if err := notifyAs(pid, "WATCHDOG=1"); err != nil {
			return fmt.Errorf("reset the watchdog of %s: %w", u.Name, err)
		}
		clock.Sleep(ctx, every)
	}
	return nil
}

// notifyAs is sd_pid_notify(3).
func notifyAs(pid uint32, message string) error {
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	sender := syscall.UnixCredentials(&syscall.Ucred{Pid: int32(pid)})
	return syscall.Sendmsg(socket, []byte(message), sender, &syscall.SockaddrUnix{Name: os.Getenv("NOTIFY_SOCKET")}, 0)
}

// setting is a property of a transient unit.
type setting struct {
	Name  string
	Value dbus.Variant
}

// DetachGuard moves the guard of a service into a scope of its own, so that it outlasts its supervisor.
func (m *Manager) DetachGuard(ctx context.Context, name string, guard int) error {
	return m.startTransient(ctx, fmt.Sprintf("edgeraft-guard-%d.scope", guard), []setting{
		{"Description", dbus.MakeVariant("edgeraft guard of " + name)},
		{"PIDs", dbus.MakeVariant([]uint32{uint32(guard)})},
		{"CPUWeight", dbus.MakeVariant(guardWeight)},
	})
}
