package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

// missedWrite is a service of release 0.4 with a holder and a standby.
type missedWrite struct {
	*folders
	holder, standby *agent
	token           uint64
}

func newMissedWrite(t *testing.T) *missedWrite {
	c := &missedWrite{folders: &folders{cluster: releasedCluster(t, lab.FourthRelease), dirs: map[*agent]string{}, proc: map[*agent]*lab.Process{}}}
	c.holder = c.agents[0]
	c.standby = c.agents[1]
	c.dirs[c.holder] = t.TempDir()
	c.dirs[c.standby] = t.TempDir()
	c.write("stale")
	c.wrap(c.holder)
	c.awaitHolder("notes", 0, c.holder)
	c.wrap(c.standby)
	_, c.token = c.awaitHolder("notes", 0, c.holder, c.standby)
	return c
}

func (c *missedWrite) wrap(a *agent) {
	args := a.commandLine("lock", "--restart", "--data", c.dirs[a], "notes", "--", "sleep", "1000")
	c.proc[a] = c.net.Start(a.i, lab.Command{Name: "the notes of " + a.name(), Env: a.env, Args: args})
}

// stop ends a wrapper in order.
func (c *missedWrite) stop(a *agent) {
	if err := syscall.Kill(c.proc[a].PID(), syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	lab.Eventually(c.t, "the wrapper ends", time.Minute*slowness, func() error {
		if c.proc[a].Running() {
			return errors.New("it runs")
		}
		return nil
	})
}

// write always leaves the same date on the first holder. So while no wrapper watches, it leaves what a missed write
// does: a file that differs from its stored hashes, and from the standby's copy.
func (c *missedWrite) write(text string) {
	name := c.dirs[c.holder] + "/db"
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
	if err := os.Chtimes(name, time.Time{}, time.Unix(1e9, 0)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *missedWrite) expectNoBlame() {
	c.t.Helper()
	if log := c.proc[c.holder].Log(); strings.Contains(log, "its card") {
		c.t.Errorf("a sound card is blamed:\n%s", log)
	}
}

func TestUpgradeCorrectsTheStandbyOfAMissedWrite(t *testing.T) {
	t.Parallel()
	c := newMissedWrite(t)
	c.stop(c.standby)
	c.stop(c.holder)
	c.write("sound")
	for _, a := range []*agent{c.holder, c.standby} {
		a.upgrade()
	}
	c.wrap(c.holder)
	lab.Eventually(t, "the last holder answers", time.Minute*slowness, func() error {
		status, err := c.holder.status()
		if err != nil {
			return err
		}
		own, err := replica.Describe(t.Context(), c.holder.client, "notes", status.Node.ID)
		if !own.Whole {
			return errors.Join(err, errors.New("it has no whole copy"))
		}
		return nil
	})
	c.wrap(c.standby)
	first, token := c.awaitHolder("notes", c.token, c.holder, c.standby)
	if first != c.holder {
		t.Fatal("the standby has started on its stale copy")
	}
	c.standby.awaitCLI("locks", "move", "notes", c.standby.name())
	c.awaitHolder("notes", token, c.holder, c.standby)
	if got := c.content(c.standby, false)["db"]; got != "sound" {
		t.Errorf("the standby runs on %q", got)
	}
	c.expectNoBlame()
}

func TestUpgradeKeepsAMissedWriteAfterAMove(t *testing.T) {
	t.Parallel()
	c := newMissedWrite(t)
	c.stop(c.holder)
	_, c.token = c.awaitHolder("notes", c.token, c.standby)
	c.write("sound")
	c.holder.upgrade()
	c.wrap(c.holder)
	var kept replica.Saved
	lab.Eventually(t, "the old holder keeps its file, and says so", time.Minute*slowness, func() error {
		saved := c.holder.savedStates("notes")
		i := slices.IndexFunc(saved, func(s replica.Saved) bool { return s.Kept })
		if i < 0 || !strings.Contains(c.proc[c.holder].Log(), "is kept until you drop it") {
			return fmt.Errorf("the saved states are %+v", saved)
		}
		kept = saved[i]
		if want := fmt.Sprint("may run on a corrupt copy; the file of this device is kept as state ", kept.ID); !strings.Contains(c.proc[c.holder].Log(), want) {
			return errors.New("no warning names the missed write")
		}
		return nil
	})
	archive := t.TempDir() + "/kept.tar"
	c.holder.must("data", "export", "notes", "--id", fmt.Sprint(kept.ID), archive)
	if got, err := exec.Command("tar", "-xOf", archive).Output(); string(got) != "sound" {
		t.Errorf("%q is kept: %v", got, err)
	}
	c.awaitHolder("notes", 0, c.holder, c.standby)
	c.holder.must("data", "restore", "notes", "--id", fmt.Sprint(kept.ID), "--yes")
	lab.Eventually(t, "the restore ends the warning", time.Minute*slowness, func() error {
		status, err := c.holder.status()
		if text := fmt.Sprint(status.Findings); strings.Contains(text, "missed a write") {
			return errors.New(text)
		}
		return err
	})
	if got := c.content(c.holder, false)["db"]; got != "sound" {
		t.Errorf("the restore gives %q", got)
	}
	c.expectNoBlame()
}
