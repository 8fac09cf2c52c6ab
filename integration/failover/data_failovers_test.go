package failover

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

func TestSavedStatesSurviveFailovers(t *testing.T) {
	t.Parallel()
	c := newBusyDatabase(t)
	for range *failoverCount {
		c.failOver()
		c.list()
	}
	states := c.list()
	if len(states) < *failoverCount {
		t.Errorf("there are only the states %+v", states)
	}
	if err := os.WriteFile(c.control+"/idle", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, s := range slices.Backward(states) {
		if s.Lacks != "" {
			t.Errorf("state %d on %s lacks %s", s.ID, s.DeviceName, s.Lacks)
			continue
		}
		c.restore(s)
	}
	c.list()
	t.Logf("%d states after %d failovers", len(states), *failoverCount)
}

func (c *busyDatabase) failOver() {
	dead := c.holder
	survivor := c.keepers[1-slices.Index(c.keepers, dead)]
	dead.Proc.Kill()
	c.Proc[dead].Kill()
	c.awaitWrites(c.token, survivor)
	dead.Start()
	runSync(c.Folders, dead)
	c.awaitWrites(0, c.keepers...)
}

func (c *busyDatabase) restore(s replica.Saved) {
	if _, err := c.voter.CLI("", "data", "restore", "--yes", "busy", "--id", fmt.Sprint(s.ID)); err != nil {
		c.T.Error(err)
		return
	}
	c.holder, c.token = awaitHolder(c.Folders, "busy", c.token, c.keepers...)

	// SQLite gets a copy, because it would change the files. Rows from after the state show a restore without effect.
	const inspect = `cp "$0"/db* "$1" && sqlite3 "$1/db" "$2"; rm "$1"/db*`
	query := fmt.Sprintf("pragma integrity_check; select count(*) >= %d, max(at) < %d from readings", *failoverMB*1000, s.Time.Unix()+2)
	out, err := exec.Command("sh", "-c", inspect, c.Dirs[c.holder], c.T.TempDir(), query).CombinedOutput()
	if strings.TrimSpace(string(out)) != "ok\n1|1" {
		c.T.Errorf("in state %d on %s, %q prints %.500s (%v)", s.ID, s.DeviceName, query, out, err)
	}

	// Each restore may keep the data that it replaces, and a device has a limit of such states.
	for _, added := range savedStates(c.voter, "busy") {
		if _, old := c.listed[added.ID]; added.Kept && !old {
			c.voter.Must("data", "drop", "busy", "--yes", "--id", fmt.Sprint(added.ID))
		}
	}
}
