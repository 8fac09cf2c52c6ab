package failover

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

// notes is a cluster whose program does nothing, so that the test writes its files. The first device runs it.
type notes struct{ *harness.Folders }

func newNotes(t *testing.T, keepers int, flags ...string) notes {
	c := notes{harness.NewFolders(t, 3)}
	c.Args = func(a *harness.Agent) []string {
		return slices.Concat([]string{"lock", "--restart", "--ttl", "5s", "--data", c.Dirs[a]}, flags, []string{"notes", "--", "sleep", "1000"})
	}
	c.write(c.Agents[0], "first")
	for i, a := range c.Agents[:keepers] {
		runSync(c.Folders, a)
		awaitHolder(c.Folders, "notes", 0, c.Agents[:i+1]...)
	}
	return c
}

func (c notes) write(a *harness.Agent, text string) {
	c.T.Helper()
	if err := os.WriteFile(c.Dirs[a]+"/list", []byte(text), 0o644); err != nil {
		c.T.Fatal(err)
	}
}

func (c notes) powerOff(a *harness.Agent) {
	a.Proc.Kill()
	c.Proc[a].Kill()
}

// outrun gives one standby a version that another one lacks, whose wrapper ends. Both stay current.
func (c notes) outrun(holder, older, newer *harness.Agent) {
	c.T.Helper()
	set, err := newer.Client.Data(c.T.Context(), "notes", "")
	if err != nil {
		c.T.Fatal(err)
	}
	version := func() uint64 {
		d, err := replica.Describe(c.T.Context(), newer.Client, "notes", set.Device)
		if err != nil {
			c.T.Fatal(err)
		}
		return d.Version.Number
	}
	c.Proc[older].Kill()
	before := version()
	file, err := os.OpenFile(c.Dirs[holder]+"/list", os.O_WRONLY, 0) // a truncation could be a version of its own
	if err != nil {
		c.T.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString("second"); err != nil {
		c.T.Fatal(err)
	}
	lab.Eventually(c.T, "the standby has the change", time.Minute, func() error {
		if now := version(); now <= before {
			return fmt.Errorf("it has version %d", now)
		}
		return nil
	})
}

func (c notes) expect(a *harness.Agent, want string) {
	c.T.Helper()
	if got := folderContent(c.Folders, a, false); got["list"] != want {
		c.T.Fatalf("the program runs on %v, want %q", got, want)
	}
}

func TestNewestStandbyWinsOverPreferred(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 3, "--prefer", "device-2")
	holder := c.Agents[0]
	older := c.Agents[1]
	newer := c.Agents[2]
	_, token := awaitHolder(c.Folders, "notes", 0, c.Agents...)
	c.outrun(holder, older, newer)
	c.powerOff(holder)
	runSync(c.Folders, older)
	runs, _ := awaitHolder(c.Folders, "notes", token, older, newer)
	c.expect(runs, "second")
}

func TestFindingNamesLostChanges(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 3)
	holder := c.Agents[0]
	older := c.Agents[1]
	newer := c.Agents[2]
	_, token := awaitHolder(c.Folders, "notes", 0, c.Agents...)
	c.outrun(holder, older, newer)
	c.Proc[newer].Kill()
	c.powerOff(holder)
	runSync(c.Folders, older)
	awaitHolder(c.Folders, "notes", token, older)
	c.expect(older, "first")

	runSync(c.Folders, newer)
	advice := strings.Fields(older.AwaitFinding("data_lost", newer.Name(), "has saved them as state").Next)
	id := advice[slices.Index(advice, "--id")+1]
	archive := t.TempDir() + "/lost.tar"
	older.Must("data", "export", "notes", "--id", id, archive)
	if out, err := exec.Command("tar", "-xOf", archive).CombinedOutput(); string(out) != "second" {
		t.Errorf("the saved state has %q: %v", out, err)
	}
}

// An updater swaps the folder under the running program.
func TestFindingNamesReplacedFolder(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 2)
	holder := c.Agents[0]
	const swap = `mkdir "$0.new" && printf updated >"$0.new/list" && mv "$0" "$0.old" && mv "$0.new" "$0"`
	if out, err := exec.Command("sh", "-c", swap, c.Dirs[holder]).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	advice := strings.Fields(holder.AwaitFinding("data_lost", holder.Name(), "was replaced").Next)
	holder.Must("data", "restore", "--yes", "notes", "--id", advice[slices.Index(advice, "--id")+1])
	c.expect(holder, "updated")
}

func TestStandbysWaitForTheLastHolderAfterAPowerCutOfAll(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 3)
	holder := c.Agents[0]
	_, token := awaitHolder(c.Folders, "notes", 0, c.Agents...)
	for _, a := range c.Agents {
		c.powerOff(a)
	}
	c.write(holder, "unsent")
	for _, a := range c.Agents[1:] {
		a.Start()
		runSync(c.Folders, a)
	}
	c.Agents[1].AwaitFinding("service_starting", "", "the last holder, "+holder.Name())
	t.Log(c.Agents[1].CLI("", "status"))
	holder.Start()
	c.Agents[1].AwaitFinding("service_starting", "", "waits for "+holder.Name())
	runSync(c.Folders, holder)
	runs, _ := awaitHolder(c.Folders, "notes", token, c.Agents...)
	c.expect(runs, "unsent")
}
