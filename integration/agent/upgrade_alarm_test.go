package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestAlarmsOutlastAnUpgrade(t *testing.T) {
	t.Parallel()
	script := filepath.Join(t.TempDir(), "alarm")
	told := filepath.Join(t.TempDir(), "told")
	record := func(pattern string) {
		text := "#!/bin/sh\necho \"$1 $EDGERAFT_NEXT\" | grep -E '" + pattern + "' >>" + told + "\nexit 0\n"
		if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	record("queue|crash")
	c := harness.ReleasedCluster(t, lab.LastRelease, "EDGERAFT_ON_ALARM="+script)
	one := c.Agents[0]
	failJob := func(queue string) {
		one.AwaitCLI("queue", "put", "--attempts", "1", queue, "x")
		one.Run("queue", "work", queue, "--", "false")
	}
	failJob("101")
	want := "problem edgeraft queue list 101 failed\n"
	harness.AwaitText(t, told, want)
	// Meanwhile the followers, too, note the first alarm.
	one.Run("lock", "--restart", "crash", "--", "false")
	harness.AwaitText(t, told, want+"problem edgeraft service status crash\n")
	record("queue") // a follower may stop before it has noted the second one

	for _, a := range c.Agents {
		a.Upgrade()
		a.AwaitFinding("service_failing", "exit code 1")
	}
	failJob("102")
	harness.AwaitText(t, told, want+"problem edgeraft service status crash\nproblem edgeraft queue list 102 failed\n")
}
