package programs

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// If the device of a run dies, another device starts the run again. A finished run is never
// repeated. Devices restart one after the other.
func TestOnce(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	dir := t.TempDir()
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
		a.Env = append(a.Env, "BOOT_ID=first")
		c.Agents = append(c.Agents, a)
	}
	harness.DetectRaces(c.Agents...)
	c.Form()
	one, two, three := c.Agents[0], c.Agents[1], c.Agents[2]

	runs := filepath.Join(dir, "runs")
	first := one.Run("once", "--retry", "backup", "--", "sh", "-c", "echo one >> "+runs+"; exec sleep 1000")
	harness.AwaitText(t, runs, "one\n")
	if _, err := one.CLI("", "locks", "move", "backup", two.Name()); err == nil || !strings.Contains(err.Error(), "no program waits") {
		t.Errorf("a move to a device where nothing waits: %v", err)
	}
	second := two.Run("once", "--retry", "backup", "--", "sh", "-c", "echo two >> "+runs)
	first.Kill()
	if err := second.Wait(60 * time.Second * harness.Slowness); err != nil {
		t.Error(err)
	}
	three.Must("once", "--retry", "backup", "--", "sh", "-c", "echo three >> "+runs)
	harness.AwaitText(t, runs, "one\ntwo\n")

	restarts := filepath.Join(dir, "restarts")
	turn := one.Run("once", "--until-healthy", "restart", "--", "sh", "-c", "echo one >> "+restarts)
	harness.AwaitText(t, restarts, "one\n")
	next := two.Run("once", "--until-healthy", "restart", "--", "sh", "-c", "echo two >> "+restarts+"; exit 3")
	turn.Terminate(10 * time.Second * harness.Slowness)
	one.Proc.Kill()
	one.Env = append(one.Env, "BOOT_ID=second")
	harness.AwaitText(t, restarts, "one\n")
	one.Start()
	harness.AwaitText(t, restarts, "one\ntwo\n")
	if err := next.Wait(10 * time.Second * harness.Slowness); err == nil {
		t.Error("the exit code of the command is lost")
	}
}

// Cluster time stands still while all devices are off, and the device of the last run does not return.
func TestOnceAfterAPowerCut(t *testing.T) {
	t.Parallel()
	const every = 3 * time.Second
	c := harness.QuietCluster(t)
	line := []string{"once", "--every", every.String(), "report", "--", "echo", "ran"}
	for _, a := range c.Agents {
		a.Must(line...)
	}
	nextCall := time.After(every)
	for _, a := range c.Agents {
		a.Proc.Kill()
	}
	<-nextCall
	returning := c.Agents[1:]
	for _, a := range returning {
		a.Start()
	}
	c.AwaitLeader(returning)
	if got := returning[0].Must(line...); got != "ran" {
		t.Errorf("the run that is due printed %q", got)
	}
}

func TestOnceCountsItsIntervalFromACallWithoutAQuorum(t *testing.T) {
	t.Parallel()
	const every = 8 * time.Second
	c := harness.QuietCluster(t)
	line := []string{"once", "--every", every.String(), "--retry", "report", "--", "echo", "ran"}
	for _, a := range c.Agents[1:] {
		a.Proc.Pause()
	}
	called := time.Now()
	// The outage is longer than the tenth of the interval that a late run may cost.
	time.AfterFunc(every/4, func() {
		for _, a := range c.Agents[1:] {
			a.Proc.Resume()
		}
	})
	c.Agents[0].Must(line...)
	<-time.After(every - time.Since(called)%every) // Cron calls again.
	if got := c.Agents[0].Must(line...); got != "ran" {
		t.Errorf("the run that is due printed %q", got)
	}
}
