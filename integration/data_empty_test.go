package integration

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestLockStartsOnAnEmptiedFolder(t *testing.T) {
	t.Parallel()
	devices := quietCluster(t)
	one := devices.agents[0]
	two := devices.agents[1]
	c := &folders{cluster: devices, dirs: map[*agent]string{one: t.TempDir(), two: t.TempDir()}, proc: map[*agent]*lab.Process{}}
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--data", c.dirs[a], "notes", "--", "sleep", "1000"}
	}
	if err := os.WriteFile(c.dirs[one]+"/db", []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	run := func(after uint64) (token uint64) {
		c.run(one)
		c.awaitHolder("notes", after, one)
		c.run(two)
		_, token = c.awaitHolder("notes", after, one, two)
		return token
	}
	token := run(0)
	for _, a := range []*agent{two, one} {
		if err := syscall.Kill(c.proc[a].PID(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		lab.Eventually(t, "the wrapper ends", time.Minute*slowness, func() error {
			if c.proc[a].Running() {
				return errors.New("it runs")
			}
			return nil
		})
	}
	if err := os.Remove(c.dirs[one] + "/db"); err != nil {
		t.Fatal(err)
	}
	token = run(token)
	one.must("locks", "move", "notes", two.name())
	holder, _ := c.awaitHolder("notes", token, one, two)
	if files := c.content(holder, false); len(files) > 0 {
		t.Errorf("%s runs on %v", holder.name(), files)
	}
}
