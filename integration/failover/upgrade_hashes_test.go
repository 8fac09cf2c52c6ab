package failover

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

func (c *missedWrite) expectNoBlame() {
	c.T.Helper()
	if log := c.Proc[c.holder].Log(); strings.Contains(log, "its card") {
		c.T.Errorf("a sound card is blamed:\n%s", log)
	}
}

func TestUpgradeCorrectsTheStandbyOfAMissedWrite(t *testing.T) {
	t.Parallel()
	c := newMissedWrite(t)
	c.stop(c.standby)
	c.stop(c.holder)
	c.write("sound")
	for _, a := range []*harness.Agent{c.holder, c.standby} {
		a.Upgrade()
	}
	c.wrap(c.holder)
	lab.Eventually(t, "the last holder answers", time.Minute*harness.Slowness, func() error {
		status, err := c.holder.Status()
		if err != nil {
			return err
		}
		own, err := replica.Describe(t.Context(), c.holder.Client, "notes", status.Node.ID)
		if !own.Whole {
			return errors.Join(err, errors.New("it has no whole copy"))
		}
		return nil
	})
	c.wrap(c.standby)
	first, token := awaitHolder(c.Folders, "notes", c.token, c.holder, c.standby)
	if first != c.holder {
		t.Fatal("the standby has started on its stale copy")
	}
	c.standby.AwaitCLI("locks", "move", "notes", c.standby.Name())
	awaitHolder(c.Folders, "notes", token, c.holder, c.standby)
	if got := folderContent(c.Folders, c.standby, false)["db"]; got != "sound" {
		t.Errorf("the standby runs on %q", got)
	}
	c.expectNoBlame()
}

func TestUpgradeKeepsAMissedWriteAfterAMove(t *testing.T) {
	t.Parallel()
	c := newMissedWrite(t)
	c.stop(c.holder)
	_, c.token = awaitHolder(c.Folders, "notes", c.token, c.standby)
	c.write("sound")
	c.holder.Upgrade()
	c.wrap(c.holder)
	var kept replica.Saved
	lab.Eventually(t, "the old holder keeps its file, and says so", time.Minute*harness.Slowness, func() error {
		saved := savedStates(c.holder, "notes")
		i := slices.IndexFunc(saved, func(s replica.Saved) bool { return s.Kept })
		if i < 0 || !strings.Contains(c.Proc[c.holder].Log(), "is kept until you drop it") {
			return fmt.Errorf("the saved states are %+v", saved)
		}
		kept = saved[i]
		if want := fmt.Sprint("may run on a corrupt copy; the file of this device is kept as state ", kept.ID); !strings.Contains(c.Proc[c.holder].Log(), want) {
			return errors.New("no warning names the missed write")
		}
		return nil
	})
	archive := t.TempDir() + "/kept.tar"
	c.holder.Must("data", "export", "notes", "--id", fmt.Sprint(kept.ID), archive)
	if got, err := exec.Command("tar", "-xOf", archive).Output(); string(got) != "sound" {
		t.Errorf("%q is kept: %v", got, err)
	}
	awaitHolder(c.Folders, "notes", 0, c.holder, c.standby)
	c.holder.Must("data", "restore", "notes", "--id", fmt.Sprint(kept.ID), "--yes")
	lab.Eventually(t, "the restore ends the warning", time.Minute*harness.Slowness, func() error {
		status, err := c.holder.Status()
		if text := fmt.Sprint(status.Findings); strings.Contains(text, "missed a write") {
			return errors.New(text)
		}
		return err
	})
	if got := folderContent(c.Folders, c.holder, false)["db"]; got != "sound" {
		t.Errorf("the restore gives %q", got)
	}
	c.expectNoBlame()
}
