package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestAStuckConfigurationFileDelaysOneStatus(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		disk := make(chan config.Drift, 1)
		defer close(disk)
		check := &settingsCheck{compare: func() config.Drift { return <-disk }}
		expect := func(problem string, wait time.Duration) {
			t.Helper()
			var d health.Device
			began := time.Now()
			check.fill(&d)
			if took := time.Since(began); d.SettingsProblem != problem || took != wait {
				t.Errorf("%q after %v, want %q after %v", d.SettingsProblem, took, problem, wait)
			}
		}
		disk <- config.Drift{Problem: "first"}
		expect("first", 0)
		expect("first", settingsPatience)
		expect("first", 0)
		disk <- config.Drift{Problem: "second"}
		synctest.Wait()
		disk <- config.Drift{Problem: "third"}
		expect("third", 0)
	})
}
