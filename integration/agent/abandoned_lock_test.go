package agent

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestNothingIsFineAfterAProgramHasDiedWithItsDevice(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	wrapper := a.Run("lock", "--restart", "--ttl", "5s", "boiler", "--", "sleep", "1000")
	lab.Eventually(t, "the program runs", 60*time.Second*harness.Slowness, func() error {
		return harness.Lacking(fmt.Sprint(a.MustStatus().Services), api.ServiceRunning)
	})
	a.Proc.Kill()
	wrapper.Kill()
	a.Start()
	lab.Eventually(t, "the status tells of the program", 60*time.Second*harness.Slowness, func() error {
		s, err := a.Status()
		if len(s.Services) > 0 && s.Services[0].State == api.ServiceRunning {
			t.Fatalf("the program seems to run: %+v", s.Answer)
		}
		return errors.Join(err, harness.Lacking(s.Answer.Detail, "boiler no longer runs."))
	})
	command, _, _ := strings.Cut(a.AwaitFinding("lock_abandoned").Next, "(")
	// The cluster keeps a lost lock for a part of its TTL, so the first attempts may be too early.
	lab.Eventually(t, "the note is dismissed", 60*time.Second*harness.Slowness, func() error {
		a.Must(strings.Fields(command)[1:]...)
		if answer := a.MustStatus().Answer; strings.Contains(answer.Detail, "boiler") {
			return errors.New(answer.Detail)
		}
		return nil
	})
}
