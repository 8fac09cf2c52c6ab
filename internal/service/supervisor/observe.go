package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
)

// inspect returns the versions of all resources, and the reason why this device could not run them.
func (w *workload) inspect(ctx context.Context) (version string, problem error) {
	if w.busy.TryLock() {
		problem = w.confine(ctx)
		w.busy.Unlock()
	}
	var versions []string
	for _, r := range w.resources {
		version, err := r.Inspect(ctx)
		if version != "" {
			versions = append(versions, version)
		}
		problem = cmp.Or(problem, err)
	}
	return strings.Join(slices.Compact(versions), ", "), cmp.Or(problem, service.Missing(w.accepted.Spec.Files))
}

// runsDocker reports whether a unit has started a client of Docker, in a way that `service add` could not see.
func (w *workload) runsDocker() bool {
	return w.project == nil && slices.ContainsFunc(w.slice.Processes(), func(pid int) bool {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		return err == nil && systemd.StartsContainers(strings.ReplaceAll(string(line), "\x00", " "))
	})
}
