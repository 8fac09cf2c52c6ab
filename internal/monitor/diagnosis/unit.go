package diagnosis

import (
	"context"
	"os"
	"os/exec"
	"strings"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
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
	// The last error of the agent, without the lines of systemd. It is empty if this user may not read the
	// journal.
	out, _ := exec.CommandContext(ctx, "journalctl", "_SYSTEMD_INVOCATION_ID="+is["InvocationID"], "--priority=err", "--lines=1", "--output=cat", "--quiet").Output()
	l.LastError = strings.TrimSpace(string(out))
}
