package failover

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// awaitHistory waits until the output of `edgeraft history` matches a pattern, and returns it.
func awaitHistory(a *harness.Agent, pattern string) (screen string) {
	a.T.Helper()
	lab.Eventually(a.T, "the history of "+a.Name(), time.Minute*harness.Slowness, func() error {
		screen, _ = a.CLI("", "history") // the agent may still be starting
		if !regexp.MustCompile(pattern).MatchString(screen) {
			return fmt.Errorf("no %q in\n%s", pattern, screen)
		}
		return nil
	})
	return screen
}

func TestHistoryTellsOfTheWholeHouse(t *testing.T) {
	t.Parallel()
	c := harness.QuietCluster(t)
	survivor := c.Agents[0]
	c.Net.Start(survivor.Number, lab.Command{Name: "wiki", Env: survivor.Env, Args: append(slices.Clone(harness.Program), "lock", "--restart", "wiki", "--", "false")})
	awaitHistory(survivor, "wiki: still failing")

	for _, a := range c.Others(survivor) {
		a.Proc.Kill()
	}
	awaitHistory(survivor, "has lost contact")
	for _, a := range c.Others(survivor) {
		a.Start()
	}
	for _, a := range c.Agents {
		if screen := awaitHistory(a, "had no quorum for"); strings.Contains(screen, "power cut") {
			t.Errorf("one device stayed on, but %s says:\n%s", a.Name(), screen)
		}
	}

	for _, a := range c.Agents {
		a.Proc.Kill()
	}
	for _, a := range c.Agents {
		a.Start()
	}
	for _, a := range c.Agents {
		awaitHistory(a, "as after a power cut")
	}
}
