package integration

import (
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

// notes is a cluster whose program does nothing, so that the test writes its files. The first device runs it.
type notes struct{ *folders }

func newNotes(t *testing.T, keepers int, flags ...string) notes {
	c := notes{newFolders(t, 3)}
	c.args = func(a *agent) []string {
		return slices.Concat([]string{"lock", "--restart", "--ttl", "5s", "--data", c.dirs[a]}, flags, []string{"notes", "--", "sleep", "1000"})
	}
	c.write(c.agents[0], "first")
	for i, a := range c.agents[:keepers] {
		c.run(a)
		c.awaitHolder("notes", 0, c.agents[:i+1]...)
	}
	return c
}

func (c notes) write(a *agent, text string) {
	c.t.Helper()
	if err := os.WriteFile(c.dirs[a]+"/list", []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
}

func (c notes) powerOff(a *agent) {
	a.proc.Kill()
	c.proc[a].Kill()
}

// outrun gives one standby a version that another one lacks, whose wrapper ends. Both stay current.
func (c notes) outrun(holder, older, newer *agent) {
	c.t.Helper()
	set, err := newer.client.Data(c.t.Context(), "notes", "")
	if err != nil {
		c.t.Fatal(err)
	}
	version := func() uint64 {
		d, err := replica.Describe(c.t.Context(), newer.client, "notes", set.Device)
		if err != nil {
			c.t.Fatal(err)
		}
		return d.Version.Number
	}
	c.proc[older].Kill()
	before := version()
	file, err := os.OpenFile(c.dirs[holder]+"/list", os.O_WRONLY, 0) // a truncation could be a version of its own
	if err != nil {
		c.t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString("second"); err != nil {
		c.t.Fatal(err)
	}
	lab.Eventually(c.t, "the standby has the change", time.Minute, func() error {
		if now := version(); now <= before {
			return fmt.Errorf("it has version %d", now)
		}
		return nil
	})
}

func (c notes) expect(a *agent, want string) {
	c.t.Helper()
	if got := c.content(a, false); got["list"] != want {
		c.t.Fatalf("the program runs on %v, want %q", got, want)
	}
}

func TestNewestStandbyWinsOverPreferred(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 3, "--prefer", "device-2")
	holder := c.agents[0]
	older := c.agents[1]
	newer := c.agents[2]
	_, token := c.awaitHolder("notes", 0, c.agents...)
	c.outrun(holder, older, newer)
	c.powerOff(holder)
	c.run(older)
	runs, _ := c.awaitHolder("notes", token, older, newer)
	c.expect(runs, "second")
}

func TestFindingNamesLostChanges(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 3)
	holder := c.agents[0]
	older := c.agents[1]
	newer := c.agents[2]
	_, token := c.awaitHolder("notes", 0, c.agents...)
	c.outrun(holder, older, newer)
	c.proc[newer].Kill()
	c.powerOff(holder)
	c.run(older)
	c.awaitHolder("notes", token, older)
	c.expect(older, "first")

	c.run(newer)
	advice := strings.Fields(older.awaitFinding("data_lost", newer.name(), "has saved them as state").Next)
	id := advice[slices.Index(advice, "--id")+1]
	archive := t.TempDir() + "/lost.tar"
	older.must("data", "export", "notes", "--id", id, archive)
	if out, err := exec.Command("tar", "-xOf", archive).CombinedOutput(); string(out) != "second" {
		t.Errorf("the saved state has %q: %v", out, err)
	}
}

// An updater swaps the folder under the running program.
func TestFindingNamesReplacedFolder(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 2)
	holder := c.agents[0]
	const swap = `mkdir "$0.new" && printf updated >"$0.new/list" && mv "$0" "$0.old" && mv "$0.new" "$0"`
	if out, err := exec.Command("sh", "-c", swap, c.dirs[holder]).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	advice := strings.Fields(holder.awaitFinding("data_lost", holder.name(), "was replaced").Next)
	holder.must("data", "restore", "--yes", "notes", "--id", advice[slices.Index(advice, "--id")+1])
	c.expect(holder, "updated")
}

func TestStandbysWaitForTheLastHolderAfterAPowerCutOfAll(t *testing.T) {
	t.Parallel()
	c := newNotes(t, 3)
	holder := c.agents[0]
	_, token := c.awaitHolder("notes", 0, c.agents...)
	for _, a := range c.agents {
		c.powerOff(a)
	}
	c.write(holder, "unsent")
	for _, a := range c.agents[1:] {
		a.start()
		c.run(a)
	}
	c.agents[1].awaitFinding("service_starting", "", "the last holder, "+holder.name())
	t.Log(c.agents[1].cli("", "status"))
	holder.start()
	c.agents[1].awaitFinding("service_starting", "", "waits for "+holder.name())
	c.run(holder)
	runs, _ := c.awaitHolder("notes", token, c.agents...)
	c.expect(runs, "unsent")
}
