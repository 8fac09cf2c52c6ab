package agent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// firstPause is the pause before the start that follows a second crash. It doubles up to
	// maxPause. Each start writes to the card.
	firstPause = time.Second
	maxPause   = 2 * time.Minute
	// soundAfter is how long the agent must run so that its next crash counts as the first. After a
	// first crash the agent starts at once, because programs under locks would have to stop.
	soundAfter = 5 * time.Minute
)

// The service manager cannot compute growing pauses: systemd 252 knows only pauses of one length, and
// later versions count crashes over months.

// nextPause returns the pause before this start. file has the last pause, and the time since the boot
// at which it ended. The file is lost at each boot, and an orderly end deletes it.
func nextPause(file string, uptime time.Duration) time.Duration {
	var last, began time.Duration
	text, _ := os.ReadFile(file) // empty after an orderly end
	if _, err := fmt.Sscan(string(text), &last, &began); err != nil || uptime-began > soundAfter {
		return 0
	}
	return min(max(2*last, firstPause), maxPause)
}

// storePause stores that a start follows this pause. If it fails, the next start has no pause.
func storePause(file string, pause, uptime time.Duration) {
	_ = os.WriteFile(file, fmt.Appendf(nil, "%d %d\n", pause, uptime), 0o600)
}

// pauseAfterCrash waits if the agent crashed shortly after its last start. ended must be
// called at an orderly end.
func pauseAfterCrash(ctx context.Context, env map[string]string) (ended func()) {
	dir := env["RUNTIME_DIRECTORY"] // systemd.exec(5)
	if dir == "" {
		return func() {}
	}
	file := filepath.Join(dir, "restarts")
	pause := nextPause(file, clock.Uptime())
	if pause > 0 {
		_, _ = daemon.SdNotify(false, fmt.Sprintf("STATUS=Crashed again, and starts in %v", pause))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	storePause(file, pause, clock.Uptime())
	return func() { _ = os.Remove(file) }
}
