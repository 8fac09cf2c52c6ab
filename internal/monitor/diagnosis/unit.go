package diagnosis

import (
	"context"
	"os"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// checkService adds the state of the service, if systemd runs and has the service.
func checkService(ctx context.Context, l *health.Offline) {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	// After an error the properties are empty.
	is, _ := systemd.Show(ctx, "edgeraft.service", "LoadState", "ActiveState", "SubState", "NRestarts", "InvocationID", "Result", "Requires")
	switch is["LoadState"] {
	case "masked":
		l.Service = "masked"
		return
	case "loaded":
	default:
		return
	}
	l.Service = is["ActiveState"]
	l.NoMemory = is["Result"] == "oom-kill"
	if is["SubState"] == "start" && is["NRestarts"] == "0" {
		l.Service = "starting"
	}
	for required := range strings.FieldsSeq(is["Requires"]) {
		if !strings.HasSuffix(required, ".mount") {
			continue
		}
		mount, _ := systemd.Show(ctx, required, "ActiveState", "Where")
		if state := mount["ActiveState"]; state == "failed" || state == "inactive" {
			l.Unmounted = mount["Where"]
		}
	}
	if is["InvocationID"] == "" {
		return // it has not run
	}
	l.LastError = lastError(ctx, "_SYSTEMD_INVOCATION_ID="+is["InvocationID"])
	if l.LastError == "" && l.Service == "activating" {
		// In a crash loop the present process pauses for up to two minutes, and has not failed yet.
		l.LastError = lastError(ctx, "_SYSTEMD_UNIT=edgeraft.service", "--boot", "--since=-3min")
	}
}

// lastError returns the agent's last error among the matching lines of the journal. It is empty if this user
// may not read the journal. Without --reverse, --since makes journalctl count the lines from the oldest one.
func lastError(ctx context.Context, matches ...string) string {
	out, _ := command.Output(ctx, "journalctl", append(matches, "--priority=err", "--reverse", "--lines=1", "--output=cat", "--quiet")...)
	return strings.TrimSpace(string(out))
}
