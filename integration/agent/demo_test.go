package agent

import (
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// A closed terminal sends SIGHUP. timeout(1) sends SIGTERM twice, so the signal is repeated until the demo has ended.
func TestInterruptedDemoLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGTERM} {
		dir := t.TempDir()
		demo := lab.Start(t, lab.Command{Name: "the demo", Args: slices.Concat(harness.Program, []string{"demo"}), Env: []string{"TMPDIR=" + dir}})
		lab.Eventually(t, "the demo has a cluster", time.Minute*harness.Slowness, func() error {
			if !strings.Contains(demo.Log(), "are one cluster") {
				return errors.New(demo.Log())
			}
			return nil
		})
		for end := time.Now().Add(time.Minute); demo.Running() && time.Now().Before(end); {
			_ = syscall.Kill(demo.PID(), signal) // the demo may have ended
			_ = demo.Wait(time.Millisecond)      // an interrupted demo fails
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("after %v, the temporary folder has %v: %v", signal, left, err)
		}
	}
}
