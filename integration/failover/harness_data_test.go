package failover

import (
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/service"
)

var (
	failoverMB    = flag.Int("failover-mb", 12, "size of the database in TestSavedStatesSurviveFailovers")
	failoverCount = flag.Int("failovers", 3, "failovers in TestSavedStatesSurviveFailovers")
)

// busyDatabase is a cluster of a voter and two devices with the data of testdata/busy.py.
type busyDatabase struct {
	*harness.Folders
	keepers       []*harness.Agent
	voter, holder *harness.Agent
	token         uint64
	control       string
	listed        map[uint64]replica.Saved // by ID
}

func newBusyDatabase(t *testing.T) *busyDatabase {
	lab.NeedCommand(t, "python3", "python3")
	lab.NeedCommand(t, "sqlite3", "sqlite3")
	c := &busyDatabase{Folders: harness.NewFolders(t, 3), control: t.TempDir(), listed: map[uint64]replica.Saved{}}
	c.keepers = c.Agents[:2]
	c.voter = c.Agents[2]
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--ttl", "5s", "--data", c.Dirs[a], "busy", "--", "python3", "testdata/busy.py", "run", c.Dirs[a] + "/db", c.control}
	}
	if out, err := exec.Command("python3", "testdata/busy.py", "make", c.Dirs[c.keepers[0]]+"/db", fmt.Sprint(*failoverMB)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for i, a := range c.keepers {
		runSync(c.Folders, a)
		c.awaitWrites(0, c.keepers[:i+1]...)
	}
	return c
}

// awaitWrites is awaitHolder, and also waits until the program has overwritten pages of the database.
func (c *busyDatabase) awaitWrites(after uint64, among ...*harness.Agent) {
	c.T.Helper()
	lab.Eventually(c.T, "the program writes", 90*time.Second*harness.Slowness, func() error {
		c.holder, c.token = awaitHolder(c.Folders, "busy", after, among...)
		_, err := os.Stat(fmt.Sprint(c.control, "/", c.token))
		return err
	})
}

// list returns the saved states, and checks that those of the last list have kept their IDs and times.
func (c *busyDatabase) list() []replica.Saved {
	c.T.Helper()
	states := savedStates(c.voter, "busy")
	now := map[uint64]replica.Saved{}
	for _, s := range states {
		now[s.ID] = s
	}
	for id, old := range c.listed {
		if s := now[id]; s.Device != old.Device || !s.Time.Equal(old.Time) {
			c.T.Errorf("state %d was %+v, and is %+v", id, old, s)
		}
	}
	c.listed = now
	return states
}

// awaitHolder waits until a program runs on one of these devices with a token above after, and the others are ready.
func awaitHolder(c *harness.Folders, name string, after uint64, among ...*harness.Agent) (holder *harness.Agent, token uint64) {
	c.T.Helper()
	lab.Eventually(c.T, name+" runs, with ready standbys", 90*time.Second*harness.Slowness, func() error {
		status, err := among[0].Status()
		s, _ := service.Find(status.Services, name)
		unready := slices.DeleteFunc(slices.Clone(among), func(a *harness.Agent) bool {
			return slices.ContainsFunc(s.Standbys, func(b api.Standby) bool { return b.DeviceName == a.Name() && b.Ready && b.Data != nil })
		})
		if len(unready) != 1 || unready[0].Name() != s.DeviceName || s.State != api.ServiceRunning || s.Token <= after {
			time.Sleep(100 * time.Millisecond) // spares the processor
			return fmt.Errorf("%+v, %v", s, err)
		}
		holder = unready[0]
		token = s.Token
		return nil
	})
	return holder, token
}

func prints(a *harness.Agent, want string, args ...string) {
	a.T.Helper()
	if out, err := a.CLI("", args...); !strings.Contains(fmt.Sprint(out, err), want) {
		a.T.Fatalf("%v does not say %q: %s%v", args, want, out, err)
	}
}

func savedStates(a *harness.Agent, name string) []replica.Saved {
	a.T.Helper()
	var list struct{ History []replica.Saved }
	if err := json.Unmarshal([]byte(a.Must("data", "list", "--json", name)), &list); err != nil {
		a.T.Fatal(err)
	}
	return list.History
}

func runSync(c *harness.Folders, a *harness.Agent) {
	c.Proc[a] = c.Net.Start(a.Number, lab.Command{Name: "the files of " + a.Name(), Env: a.Env, Args: append(slices.Clone(harness.Program), c.Args(a)...)})
}

// folderContent returns all files of a device's folder by path. If aside is true, it returns the replaced
// versions instead.
func folderContent(c *harness.Folders, a *harness.Agent, aside bool) map[string]string {
	all := map[string]string{}
	start := c.Dirs[a]
	if aside {
		start = filepath.Join(start, ".edgeraft", "aside")
	}
	_ = filepath.WalkDir(start, func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil // the file was replaced meanwhile; the caller tries again
		}
		if e.Name() == ".edgeraft" {
			return fs.SkipDir
		}
		if e.Type().IsRegular() {
			text, _ := os.ReadFile(name)
			all[strings.TrimPrefix(name, start+"/")] = string(text)
		}
		return nil
	})
	return all
}
