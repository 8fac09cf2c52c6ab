package integration

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// The card of a lock's owner is copied while it runs. The clone starts the program only after that
// of the original has ended.
func TestCloneDoesNotOverlapItsOriginal(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 4)
	agents := withKey(t, net, 4, append(peersOf(4), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)
	c := &cluster{t: t, net: net, agents: agents[:3]}
	for _, a := range c.agents {
		a.start()
	}
	c.awaitMembers()
	original, clone := agents[0], agents[3]
	runs := filepath.Join(t.TempDir(), "runs")
	line := []string{"lock", "app", "--", "sh", "-c",
		`trap "" TERM; exec 9>> "$0"; if flock -n 9; then echo alone; else echo overlap; fi >&9; exec sleep 1000`, runs}
	original.run(line...)
	awaitText(t, runs, "alone\n")
	if out, err := exec.Command("cp", "-a", filepath.Join(original.dir, "data"), clone.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	clone.env = append(clone.env, "BOOT_ID=another")
	clone.start()
	clone.run(line...)
	awaitText(t, runs, "alone\nalone\n")
}
