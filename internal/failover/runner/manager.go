package runner

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// idleDeadline is the deadline of the watchdog while no program runs. The wrapper waits at most
	// lease.MaxWait for one answer of the agent.
	idleDeadline = 2 * time.Duration(lease.MaxWait) * time.Millisecond
	// endTimeout is the time between the end of the program and the end of the wrapper while
	// systemd stops the service.
	endTimeout = 30 * time.Second
	// jobTimeout is the limit of each call that keeps the lock across a restart of the service.
	jobTimeout = 2 * time.Second
)

// manager sends messages to the service manager, if the wrapper is a service (sd_notify(3)). The
// watchdog of the service manager kills all processes of the service when the wrapper hangs. The
// methods ignore errors: without messages the service manager kills the service, which is safe.
type manager struct {
	ready  bool
	status string
	fed    string // last message to the watchdog
}

// idle resets the watchdog while no program runs.
func (m *manager) idle(ctx context.Context) {
	m.fed = ""
	m.feed(ctx, idleDeadline, endTimeout)
}

// killAt makes the watchdog kill the service at a time, unless a later call sets a later time. So a
// slow card, which delays the wrapper, does not end the service while the device owns the lock.
func (m *manager) killAt(ctx context.Context, at raft.Time) {
	if fed := fmt.Sprint(at, ctx.Err()); fed != m.fed {
		m.fed = fed
		left := max(until(at), time.Millisecond)
		m.feed(ctx, left, left)
	}
}

// feed sets the deadline of the watchdog. After the end of ctx, systemd is stopping the service.
// Then feed also extends the time that systemd allows for this.
func (m *manager) feed(ctx context.Context, deadline, stop time.Duration) {
	state := fmt.Sprintf("%s\nWATCHDOG_USEC=%d", daemon.SdNotifyWatchdog, deadline.Microseconds())
	if ctx.Err() != nil {
		state += fmt.Sprintf("\nEXTEND_TIMEOUT_USEC=%d", stop.Microseconds())
	}
	_, _ = daemon.SdNotify(false, state)
}

// setStatus sets the status line in `systemctl status`. The first call also reports that the service has
// started, because the service may wait for its lock without a limit.
func (m *manager) setStatus(format string, args ...any) {
	status := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")
	if status == m.status {
		return
	}
	m.status = status
	status = "STATUS=" + status
	if !m.ready {
		m.ready = true
		status += "\n" + daemon.SdNotifyReady
	}
	_, _ = daemon.SdNotify(false, status)
}

// IsRestarting reports whether systemd stops this service in order to start it again. It is false after any error.
func IsRestarting() bool {
	const suffix = ".service"
	group, err := os.ReadFile("/proc/self/cgroup") // has the name of the service
	end := strings.LastIndex(string(group), suffix)
	if err != nil || end < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), jobTimeout)
	defer cancel()
	jobs, err := command.Output(ctx, "systemctl", "list-jobs", "--no-legend", path.Base(string(group[:end]))+suffix)
	return err == nil && strings.Contains(string(jobs), " restart ")
}

// reserve reserves the lock for this device while its service restarts. Otherwise the service would
// move. After an error another device may take the lock.
func (o Options) reserve(ctx context.Context, held api.Lock) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jobTimeout)
	defer cancel()
	_, _ = o.Agent.MoveLock(ctx, o.Name, held.Owner)
}

// tellOwner shows the device that runs the program while this device waits.
func (d *driver) tellOwner(ctx context.Context) (told bool) {
	locks, err := d.Agent.LocksHere(ctx)
	if err != nil {
		return false
	}
	for _, l := range locks.Locks {
		if l.Name == d.Name && l.Owner != "" {
			d.manager.setStatus("waits; %s runs on %s", d.Name, l.OwnerName)
			return true
		}
	}
	d.manager.setStatus("waits for the lock %s", d.Name)
	return true
}

// programEnv returns the environment without the variables for the wrapper, plus more.
func programEnv(more ...string) []string {
	return append(slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "NOTIFY_SOCKET" || name == "WATCHDOG_USEC" || name == "WATCHDOG_PID"
	}), more...)
}
