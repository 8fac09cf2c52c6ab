package agent

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// storageStuck is the longest write during which the agent counts as working. Some cards need ten
// seconds and more for a sync, and the kernel repeats a write for minutes before it gives up. In
// that time the other devices continue, and a restart would not help.
const storageStuck = 5 * time.Minute

// feedsPerDeadline is how often the watchdog is fed within its deadline.
const feedsPerDeadline = 3

// managerTask tells the service manager, if it started the agent, when the agent is ready, how the
// device is, and when the agent stops (sd_notify(3)).
//
// It also feeds the watchdog of the service manager. It does so only after the loop of the server
// has made a turn, and while no write is stuck. A slow card does not stop it, but a loop that hangs
// does.
type managerTask struct {
	log      *slog.Logger
	notify   func(state string)
	deadline time.Duration // of the watchdog; 0 without one
	embedded bool          // the program may outlive the agent, so only the program can announce its stop
	// progress returns after the agent has made progress. writing is the duration of the present
	// write to the card.
	progress func(context.Context) (writing time.Duration, err error)
}

// newManagerTask finds the service manager in the environment.
func newManagerTask(progress func(context.Context) (time.Duration, error), log *slog.Logger) *managerTask {
	deadline, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("the watchdog settings of the service manager are invalid, so the watchdog is not fed", "error", err)
	}
	notify := func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			log.Warn("the service manager cannot be notified", "state", state, "error", err)
		}
	}
	return &managerTask{log: log, notify: notify, deadline: deadline, progress: progress}
}

// Supervised reports whether a service manager started this process.
func Supervised() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// run notifies the service manager. The socket is already open, so programs can connect to it.
func (t *managerTask) run(ctx context.Context) error {
	t.notify(daemon.SdNotifyReady)
	if t.deadline > 0 {
		t.feed(ctx)
	}
	<-ctx.Done()
	if errors.Is(context.Cause(ctx), errReopen) {
		t.status("Begins anew")
		return nil
	}
	if t.embedded {
		t.status("The agent has stopped")
		return nil
	}
	t.notify(daemon.SdNotifyStopping)
	t.status("Stops")
	return nil
}

// status sets the line that `systemctl status` shows.
func (t *managerTask) status(line string) { t.notify("STATUS=" + strings.ReplaceAll(line, "\n", " ")) }

// feed feeds the watchdog until ctx ends.
func (t *managerTask) feed(ctx context.Context) {
	ticker := time.NewTicker(t.deadline / feedsPerDeadline)
	defer ticker.Stop()
	stuck := false
	for {
		writing, err := t.progress(ctx)
		switch {
		case err != nil: // the agent stops
			return
		case writing < storageStuck:
			stuck = false
			t.notify(daemon.SdNotifyWatchdog)
		case !stuck:
			stuck = true
			t.log.Error("a write to the card is stuck, so the watchdog of the service manager will restart the agent; if that does not help, replace the card",
				"writing_for", writing.Round(time.Second))
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// progress returns after the loop of the server has made a turn. Without a device there is nothing
// that could hang.
func (a *agent) progress(ctx context.Context) (writing time.Duration, err error) {
	d := a.current()
	if d == nil {
		return 0, nil
	}
	st, err := d.server.Status(ctx)
	return st.Writing, err
}
