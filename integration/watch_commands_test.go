package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestCommandsOutlastKeysAndSnapshots(t *testing.T) {
	t.Parallel()
	c := upgradedCluster(t, smallLog, "EDGERAFT_LIMITS_WATCH_HISTORY_BYTES=131072")
	leader := c.awaitLeader(c.agents)
	off := c.others(leader)[0]
	first, err := leader.propose("first")
	if err != nil {
		t.Fatal(err)
	}
	from := fmt.Sprint(first.Index)
	leader.expectCommands(from, "first")
	lab.Eventually(t, "the first watch makes snapshots keep commands", 2*time.Minute*slowness, func() error {
		if applied := leader.mustStatus().Node.Applied; applied == first.Index {
			return fmt.Errorf("no entry after %d", applied)
		}
		return nil
	})
	off.proc.Kill()
	missed, err := leader.propose("missed")
	if err != nil {
		t.Fatal(err)
	}
	for range 100 { // three times the limit of the log
		lab.Eventually(t, "a put", time.Minute*slowness, func() error {
			_, err := leader.client.Put(t.Context(), "key", make([]byte, 32<<10), client.PutOptions{})
			return err
		})
	}
	leader.must("propose", "last")
	leader.expect(1, "compacted", "watch", "--from", from)
	leader.expectCommands(from, "first", "missed", "last")

	off.start()
	off.awaitCLI("get", "key")
	off.expectCommands(from, "first", "missed", "last")
	for _, a := range c.agents {
		a.proc.Kill()
		a.start()
		a.awaitCLI("get", "key")
		if snapshot := a.mustStatus().Storage.Snapshot; snapshot < missed.Index {
			t.Errorf("the snapshot of %s ends at %d, before the command at %d", a, snapshot, missed.Index)
		}
		a.expectCommands(from, "first", "missed", "last")
	}
}

// expectCommands checks all that a watch of commands shows from an index.
func (a *agent) expectCommands(from string, want ...string) {
	a.t.Helper()
	var out collector
	watch := lab.Start(a.t, lab.Command{
		Name: "watch on " + a.name(), Args: a.commandLine("watch", "--commands", "--json", "--from", from), Env: a.env, Stdout: &out,
	})
	defer watch.Kill()
	lab.Eventually(a.t, "the watch shows the last command", time.Minute*slowness, func() error {
		if !watch.Running() {
			a.t.Fatalf("the watch on %s ended: %s", a, watch.Log())
		}
		return lacking(strings.Join(out.lines(), ""), want[len(want)-1])
	})
	for i, line := range out.lines() {
		if i >= len(want) || !strings.Contains(line, want[i]) {
			a.t.Fatalf("%s shows %s, want %q", a, out.String(), want)
		}
	}
}
