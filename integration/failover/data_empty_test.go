package failover

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestLockStartsOnAnEmptiedFolder(t *testing.T) {
	t.Parallel()
	devices := harness.QuietCluster(t)
	one := devices.Agents[0]
	two := devices.Agents[1]
	c := &harness.Folders{Cluster: devices, Dirs: map[*harness.Agent]string{one: t.TempDir(), two: t.TempDir()}, Proc: map[*harness.Agent]*lab.Process{}}
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--data", c.Dirs[a], "notes", "--", "sleep", "1000"}
	}
	if err := os.WriteFile(c.Dirs[one]+"/db", []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	run := func(after uint64) (token uint64) {
		runSync(c, one)
		awaitHolder(c, "notes", after, one)
		runSync(c, two)
		_, token = awaitHolder(c, "notes", after, one, two)
		return token
	}
	token := run(0)
	for _, a := range []*harness.Agent{two, one} {
		if err := syscall.Kill(c.Proc[a].PID(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		lab.Eventually(t, "the wrapper ends", time.Minute*harness.Slowness, func() error {
			if c.Proc[a].Running() {
				return errors.New("it runs")
			}
			return nil
		})
	}
	if err := os.Remove(c.Dirs[one] + "/db"); err != nil {
		t.Fatal(err)
	}
	token = run(token)
	one.Must("locks", "move", "notes", two.Name())
	holder, _ := awaitHolder(c, "notes", token, one, two)
	if files := folderContent(c, holder, false); len(files) > 0 {
		t.Errorf("%s runs on %v", holder.Name(), files)
	}
}
