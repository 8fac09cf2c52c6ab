package harness

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// AwaitFindingOnAll waits until every device shows a finding with this text in it.
func (c *Cluster) AwaitFindingOnAll(code, text string) {
	c.T.Helper()
	for _, a := range c.Agents {
		lab.Eventually(c.T, "the status shows "+code, 60*time.Second*Slowness, func() error {
			st, err := a.Status()
			if err == nil && !slices.ContainsFunc(st.Findings, func(f api.Finding) bool { return f.Code == code && strings.Contains(f.Text, text) }) {
				err = fmt.Errorf("%s has %+v", a.Name(), st.Findings)
			}
			return err
		})
	}
}

// AwaitScreens waits until the output of `edgeraft status` matches all patterns on each device.
func (c *Cluster) AwaitScreens(patterns ...string) {
	c.T.Helper()
	for _, a := range c.Agents {
		lab.Eventually(c.T, "the status of "+a.Name(), time.Minute*Slowness, func() error {
			screen, _ := a.CLI("", "status") // a finding sets the exit code
			for _, pattern := range patterns {
				if !regexp.MustCompile(pattern).MatchString(screen) {
					return fmt.Errorf("no %q in\n%s", pattern, screen)
				}
			}
			return nil
		})
	}
}
