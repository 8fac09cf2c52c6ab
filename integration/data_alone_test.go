package integration

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

func TestSavedStateExportsWithoutFolderAndPeers(t *testing.T) {
	t.Parallel()
	c := newBusyDatabase(t)
	standby := c.keepers[1]
	var id string
	lab.Eventually(t, "a state stands alone", time.Minute*slowness, func() error {
		states := c.list()
		if len(states) == 0 || !states[0].StandsAlone() {
			return fmt.Errorf("%+v", states)
		}
		id = fmt.Sprint(states[0].ID)
		return nil
	})
	want := standby.must("data", "export", "busy", "--id", id, "-")
	c.voter.proc.Kill()
	c.holder.proc.Kill()
	c.proc[c.holder].Kill()
	if err := os.RemoveAll(c.dirs[standby]); err != nil {
		t.Fatal(err)
	}
	if got := standby.must("data", "export", "busy", "--id", id, "-"); got != want || len(got) < 10<<20 {
		t.Errorf("the archive has %d bytes, and differs from the first one of %d", len(got), len(want))
	}
}

// The program overwrites a block as it stops, so release 0.4 has no time to fetch that for its restore points.
func TestUpgradeCompletesThePointsOfAHolder(t *testing.T) {
	t.Parallel()
	c := newMissedWrite(t)
	content := make([]byte, 5<<20)
	_, _ = rand.Read(content)
	write := func(a *agent, content []byte) {
		if err := os.WriteFile(c.dirs[a]+"/large", content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(c.holder, content)
	c.holder.must("locks", "move", "notes", c.standby.name())
	last, token := c.awaitHolder("notes", c.token, c.holder, c.standby)
	states := slices.DeleteFunc(last.savedStates("notes"), func(s replica.Saved) bool { return s.DeviceName != last.name() })
	id := fmt.Sprint(states[len(states)-1].ID)
	c.stop(c.holder)
	c.stop(last)
	write(last, append([]byte("changed"), content[7:]...))
	last.upgrade()
	c.holder.upgrade()
	c.wrap(last)
	c.awaitHolder("notes", token, last)
	write(last, nil)
	c.wrap(c.holder)
	lab.Eventually(t, "the state has the file", 2*time.Minute*slowness, func() error {
		if archive, err := last.cli("", "data", "export", "notes", "--id", id, "-"); !strings.Contains(archive, string(content)) {
			return fmt.Errorf("the archive has %d bytes: %v", len(archive), err)
		}
		return nil
	})
}
