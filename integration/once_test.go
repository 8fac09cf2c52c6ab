package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// run starts a long-running command of the command line.
func (a *agent) run(args ...string) *lab.Process {
	return a.net.Start(a.i, lab.Command{Name: args[0] + " on " + a.name(), Args: append(slices.Clone(program), args...), Env: a.env})
}

// awaitText waits until a file has exactly this text.
func awaitText(t *testing.T, file, text string) {
	t.Helper()
	lab.Eventually(t, file+" has the text "+text, 60*time.Second*slowness, func() error {
		got, err := os.ReadFile(file)
		if err == nil && string(got) != text {
			err = errors.New(string(got))
		}
		return err
	})
}

// If the device of a run dies, another device starts the run again. A finished run is never
// repeated. Devices restart one after the other.
func TestOnce(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net}
	dir := t.TempDir()
	for i := range 3 {
		a := newAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
		a.env = append(a.env, "BOOT_ID=first")
		c.agents = append(c.agents, a)
	}
	detectRaces(c.agents...)
	c.form()
	one, two, three := c.agents[0], c.agents[1], c.agents[2]

	runs := filepath.Join(dir, "runs")
	first := one.run("once", "--retry", "backup", "--", "sh", "-c", "echo one >> "+runs+"; exec sleep 1000")
	awaitText(t, runs, "one\n")
	if _, err := one.cli("", "locks", "move", "backup", two.name()); err == nil || !strings.Contains(err.Error(), "no program waits") {
		t.Errorf("a move to a device where nothing waits: %v", err)
	}
	second := two.run("once", "--retry", "backup", "--", "sh", "-c", "echo two >> "+runs)
	first.Kill()
	if err := second.Wait(60 * time.Second * slowness); err != nil {
		t.Error(err)
	}
	three.must("once", "--retry", "backup", "--", "sh", "-c", "echo three >> "+runs)
	awaitText(t, runs, "one\ntwo\n")

	restarts := filepath.Join(dir, "restarts")
	turn := one.run("once", "--until-healthy", "restart", "--", "sh", "-c", "echo one >> "+restarts)
	awaitText(t, restarts, "one\n")
	next := two.run("once", "--until-healthy", "restart", "--", "sh", "-c", "echo two >> "+restarts+"; exit 3")
	turn.Terminate(10 * time.Second * slowness)
	one.proc.Kill()
	one.env = append(one.env, "BOOT_ID=second")
	awaitText(t, restarts, "one\n")
	one.start()
	awaitText(t, restarts, "one\ntwo\n")
	if err := next.Wait(10 * time.Second * slowness); err == nil {
		t.Error("the exit code of the command is lost")
	}
}
