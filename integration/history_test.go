package integration

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// awaitHistory waits until the output of `edgeraft history` matches a pattern, and returns it.
func (a *agent) awaitHistory(pattern string) (screen string) {
	a.t.Helper()
	lab.Eventually(a.t, "the history of "+a.name(), time.Minute*slowness, func() error {
		screen, _ = a.cli("", "history") // the agent may still be starting
		if !regexp.MustCompile(pattern).MatchString(screen) {
			return fmt.Errorf("no %q in\n%s", pattern, screen)
		}
		return nil
	})
	return screen
}

func TestHistoryTellsOfTheWholeHouse(t *testing.T) {
	t.Parallel()
	c := quietCluster(t)
	survivor := c.agents[0]
	c.net.Start(survivor.i, lab.Command{Name: "wiki", Env: survivor.env, Args: append(slices.Clone(program), "lock", "--restart", "wiki", "--", "false")})
	survivor.awaitHistory("wiki: still failing")

	for _, a := range c.others(survivor) {
		a.proc.Kill()
	}
	survivor.awaitHistory("has lost contact")
	for _, a := range c.others(survivor) {
		a.start()
	}
	for _, a := range c.agents {
		if screen := a.awaitHistory("had no quorum for"); strings.Contains(screen, "power cut") {
			t.Errorf("one device stayed on, but %s says:\n%s", a.name(), screen)
		}
	}

	for _, a := range c.agents {
		a.proc.Kill()
	}
	for _, a := range c.agents {
		a.start()
	}
	for _, a := range c.agents {
		a.awaitHistory("as after a power cut")
	}
}
