package programs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestCommandsOutlastKeysAndSnapshots(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "", smallLog, "EDGERAFT_LIMITS_WATCH_HISTORY_BYTES=131072")
	leader := c.AwaitLeader(c.Agents)
	off := c.Others(leader)[0]
	first, err := leader.Propose("first")
	if err != nil {
		t.Fatal(err)
	}
	from := fmt.Sprint(first.Index)
	expectCommands(leader, from, "first")
	off.Proc.Kill()
	missed, err := leader.Propose("missed")
	if err != nil {
		t.Fatal(err)
	}
	for range 100 { // three times the limit of the log
		lab.Eventually(t, "a put", time.Minute*harness.Slowness, func() error {
			_, err := leader.Client.Put(t.Context(), "key", make([]byte, 32<<10), client.PutOptions{})
			return err
		})
	}
	leader.Must("propose", "last")
	leader.Expect(1, "compacted", "watch", "--from", from)
	expectCommands(leader, from, "first", "missed", "last")

	off.Start()
	off.AwaitCLI("get", "key")
	expectCommands(off, from, "first", "missed", "last")
	for _, a := range c.Agents {
		a.Proc.Kill()
		a.Start()
		a.AwaitCLI("get", "key")
		if snapshot := a.MustStatus().Storage.Snapshot; snapshot < missed.Index {
			t.Errorf("the snapshot of %s ends at %d, before the command at %d", a, snapshot, missed.Index)
		}
		expectCommands(a, from, "first", "missed", "last")
	}
}

// expectCommands checks all that a watch of commands shows from an index.
func expectCommands(a *harness.Agent, from string, want ...string) {
	a.T.Helper()
	var out harness.Collector
	watch := lab.Start(a.T, lab.Command{
		Name: "watch on " + a.Name(), Args: a.CommandLine("watch", "--commands", "--json", "--from", from), Env: a.Env, Stdout: &out,
	})
	defer watch.Kill()
	lab.Eventually(a.T, "the watch shows the last command", time.Minute*harness.Slowness, func() error {
		if !watch.Running() {
			a.T.Fatalf("the watch on %s ended: %s", a, watch.Log())
		}
		return harness.Lacking(strings.Join(out.Lines(), ""), want[len(want)-1])
	})
	for i, line := range out.Lines() {
		if i >= len(want) || !strings.Contains(line, want[i]) {
			a.T.Fatalf("%s shows %s, want %q", a, out.String(), want)
		}
	}
}
