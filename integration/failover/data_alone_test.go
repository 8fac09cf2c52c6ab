package failover

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

func TestSavedStateExportsWithoutFolderAndPeers(t *testing.T) {
	t.Parallel()
	c := newBusyDatabase(t)
	standby := c.keepers[1]
	var id string
	lab.Eventually(t, "a state stands alone", time.Minute*harness.Slowness, func() error {
		states := c.list()
		if len(states) == 0 || !states[0].StandsAlone() {
			return fmt.Errorf("%+v", states)
		}
		id = fmt.Sprint(states[0].ID)
		return nil
	})
	want := standby.Must("data", "export", "busy", "--id", id, "-")
	c.voter.Proc.Kill()
	c.holder.Proc.Kill()
	c.Proc[c.holder].Kill()
	if err := os.RemoveAll(c.Dirs[standby]); err != nil {
		t.Fatal(err)
	}
	if got := standby.Must("data", "export", "busy", "--id", id, "-"); got != want || len(got) < 10<<20 {
		t.Errorf("the archive has %d bytes, and differs from the first one of %d", len(got), len(want))
	}
}

// The program overwrites a block as it stops, so release 0.4 has no time to fetch that for its restore points.
func TestUpgradeCompletesThePointsOfAHolder(t *testing.T) {
	t.Parallel()
	c := newMissedWrite(t)
	content := make([]byte, 5<<20)
	_, _ = rand.Read(content)
	write := func(a *harness.Agent, content []byte) {
		if err := os.WriteFile(c.Dirs[a]+"/large", content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(c.holder, content)
	c.holder.Must("locks", "move", "notes", c.standby.Name())
	last, token := awaitHolder(c.Folders, "notes", c.token, c.holder, c.standby)
	states := slices.DeleteFunc(savedStates(last, "notes"), func(s replica.Saved) bool { return s.DeviceName != last.Name() })
	id := fmt.Sprint(states[len(states)-1].ID)
	c.stop(c.holder)
	c.stop(last)
	write(last, append([]byte("changed"), content[7:]...))
	last.Upgrade()
	c.holder.Upgrade()
	c.wrap(last)
	awaitHolder(c.Folders, "notes", token, last)
	write(last, nil)
	c.wrap(c.holder)
	lab.Eventually(t, "the state has the file", 2*time.Minute*harness.Slowness, func() error {
		if archive, err := last.CLI("", "data", "export", "notes", "--id", id, "-"); !strings.Contains(archive, string(content)) {
			return fmt.Errorf("the archive has %d bytes: %v", len(archive), err)
		}
		return nil
	})
}
