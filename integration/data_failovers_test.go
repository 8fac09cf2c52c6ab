package integration

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

var (
	failoverMB    = flag.Int("failover-mb", 12, "size of the database in TestSavedStatesSurviveFailovers")
	failoverCount = flag.Int("failovers", 3, "failovers in TestSavedStatesSurviveFailovers")
)

// busyDatabase is a cluster of a voter and two devices with the data of testdata/busy.py.
type busyDatabase struct {
	*folders
	keepers       []*agent
	voter, holder *agent
	token         uint64
	control       string
	listed        map[uint64]replica.Saved // by ID
}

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

func newBusyDatabase(t *testing.T) *busyDatabase {
	lab.NeedCommand(t, "python3", "python3")
	lab.NeedCommand(t, "sqlite3", "sqlite3")
	c := &busyDatabase{folders: newFolders(t, 3), control: t.TempDir(), listed: map[uint64]replica.Saved{}}
	c.keepers = c.agents[:2]
	c.voter = c.agents[2]
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--ttl", "5s", "--data", c.dirs[a], "busy", "--", "python3", "testdata/busy.py", "run", c.dirs[a] + "/db", c.control}
	}
	if out, err := exec.Command("python3", "testdata/busy.py", "make", c.dirs[c.keepers[0]]+"/db", fmt.Sprint(*failoverMB)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for i, a := range c.keepers {
		c.run(a)
		c.awaitWrites(0, c.keepers[:i+1]...)
	}
	return c
}

// awaitWrites is awaitHolder, and also waits until the program has overwritten pages of the database.
func (c *busyDatabase) awaitWrites(after uint64, among ...*agent) {
	c.t.Helper()
	lab.Eventually(c.t, "the program writes", 90*time.Second*slowness, func() error {
		c.holder, c.token = c.awaitHolder("busy", after, among...)
		_, err := os.Stat(fmt.Sprint(c.control, "/", c.token))
		return err
	})
}

func (c *busyDatabase) failOver() {
	dead := c.holder
	survivor := c.keepers[1-slices.Index(c.keepers, dead)]
	dead.proc.Kill()
	c.proc[dead].Kill()
	c.awaitWrites(c.token, survivor)
	dead.start()
	c.run(dead)
	c.awaitWrites(0, c.keepers...)
}

// list returns the saved states, and checks that those of the last list have kept their IDs and times.
func (c *busyDatabase) list() []replica.Saved {
	c.t.Helper()
	states := c.voter.savedStates("busy")
	now := map[uint64]replica.Saved{}
	for _, s := range states {
		now[s.ID] = s
	}
	for id, old := range c.listed {
		if s := now[id]; s.Device != old.Device || !s.Time.Equal(old.Time) {
			c.t.Errorf("state %d was %+v, and is %+v", id, old, s)
		}
	}
	c.listed = now
	return states
}

func (c *busyDatabase) restore(s replica.Saved) {
	if _, err := c.voter.cli("", "data", "restore", "--yes", "busy", "--id", fmt.Sprint(s.ID)); err != nil {
		c.t.Error(err)
		return
	}
	c.holder, c.token = c.awaitHolder("busy", c.token, c.keepers...)

	// SQLite gets a copy, because it would change the files. Rows from after the state show a restore without effect.
	const inspect = `cp "$0"/db* "$1" && sqlite3 "$1/db" "$2"; rm "$1"/db*`
	query := fmt.Sprintf("pragma integrity_check; select count(*) >= %d, max(at) < %d from readings", *failoverMB*1000, s.Time.Unix()+2)
	out, err := exec.Command("sh", "-c", inspect, c.dirs[c.holder], c.t.TempDir(), query).CombinedOutput()
	if strings.TrimSpace(string(out)) != "ok\n1|1" {
		c.t.Errorf("in state %d on %s, %q prints %.500s (%v)", s.ID, s.DeviceName, query, out, err)
	}

	// Each restore may keep the data that it replaces, and a device has a limit of such states.
	for _, added := range c.voter.savedStates("busy") {
		if _, old := c.listed[added.ID]; added.Kept && !old {
			c.voter.must("data", "drop", "busy", "--id", fmt.Sprint(added.ID))
		}
	}
}
