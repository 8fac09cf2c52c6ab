package failover

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The card of a lock's owner is copied while it runs. The clone starts the program only after that
// of the original has ended.
func TestCloneDoesNotOverlapItsOriginal(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	agents := harness.WithKey(t, net, 4, append(harness.PeersOf(4), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)
	c := &harness.Cluster{T: t, Net: net, Agents: agents[:3]}
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	original, clone := agents[0], agents[3]
	runs := filepath.Join(t.TempDir(), "runs")
	line := []string{"lock", "app", "--", "sh", "-c",
		`trap "" TERM; exec 9>> "$0"; if flock -n 9; then echo alone; else echo overlap; fi >&9; exec sleep 1000`, runs}
	original.Run(line...)
	harness.AwaitText(t, runs, "alone\n")
	if out, err := exec.Command("cp", "-a", filepath.Join(original.Dir, "data"), clone.Dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	clone.Env = append(clone.Env, "BOOT_ID=another")
	clone.Start()
	clone.Run(line...)
	harness.AwaitText(t, runs, "alone\nalone\n")
}
