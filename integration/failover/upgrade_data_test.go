package failover

import (
	"errors"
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

// Each release is the holder of the other in turn. In the end, what the earlier one has saved is restored.
func TestUpgradeOfData(t *testing.T) {
	t.Parallel()
	c := &harness.Folders{Cluster: harness.ReleasedCluster(t, lab.LastRelease), Dirs: map[*harness.Agent]string{}, Proc: map[*harness.Agent]*lab.Process{}}
	one := c.Agents[0]
	two := c.Agents[1]
	run := func(a *harness.Agent) {
		args := a.CommandLine("lock", "--restart", "--data", c.Dirs[a], "notes", "--", "sleep", "1000")
		c.Proc[a] = c.Net.Start(a.Number, lab.Command{Name: "the notes of " + a.Name(), Env: a.Env, Args: args})
	}
	write := func(a *harness.Agent, name, text string) {
		if err := os.WriteFile(c.Dirs[a]+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var token uint64
	moveTo := func(a *harness.Agent, want string) {
		t.Helper()
		a.AwaitCLI("locks", "move", "notes", a.Name())
		_, token = awaitHolder(c, "notes", token, one, two)
		if got := folderContent(c, a, false); got["list"] != want {
			t.Fatalf("the program runs on %v, want %q", got, want)
		}
	}
	// The commands of one release work with the holder and the saved states of the other.
	commandsFrom := func(a, holder *harness.Agent) {
		t.Helper()
		archive := t.TempDir() + "/notes.tar"
		a.Must("data", "verify", "notes")
		for _, s := range savedStates(a, "notes") {
			a.Must("data", "export", "notes", "--id", fmt.Sprint(s.ID), "-")
		}
		a.Must("data", "export", "notes", archive)
		want := folderContent(c, holder, false)["list"]
		if out := a.Must("data", "import", "--yes", "notes", archive); strings.Contains(out, "earlier release") {
			t.Errorf("the import misses an announcement:\n%s", out)
		}
		_, token = awaitHolder(c, "notes", token, one, two)
		if got := folderContent(c, holder, false); got["list"] != want {
			t.Fatalf("after the import, the program runs on %v, want %q", got, want)
		}
	}
	upgrade := func(a *harness.Agent) {
		c.Proc[a].Kill()
		a.Upgrade()
		run(a)
		lab.Eventually(t, "the new release answers", time.Minute, func() error {
			copies, err := replica.Copies(t.Context(), a.Client, "notes")
			if !slices.ContainsFunc(copies, func(c replica.DeviceCopy) bool { return c.DeviceName == a.Name() && !c.Silent() }) {
				return fmt.Errorf("%+v, %v", copies, err)
			}
			return nil
		})
		_, token = awaitHolder(c, "notes", 0, one, two)
	}
	c.Dirs[one] = t.TempDir()
	c.Dirs[two] = t.TempDir()
	write(one, "list", "milk")
	write(two, "own", "mine")
	run(one)
	awaitHolder(c, "notes", 0, one)
	run(two)
	awaitHolder(c, "notes", 0, one, two)
	write(one, "list", "milk, eggs")
	lab.Eventually(t, "the release has a restore point", time.Minute, func() error {
		if out := two.Must("data", "list", "notes"); !strings.Contains(out, "restore point") {
			return errors.New(out)
		}
		return nil
	})

	upgrade(two)
	var old []replica.Saved
	// The device may be missing from one answer, as its agent has just restarted.
	lab.Eventually(t, "the kept files and the restore point are listed", time.Minute, func() error {
		if old = savedStates(two, "notes"); len(old) < 2 {
			return fmt.Errorf("%+v", old)
		}
		return nil
	})
	write(one, "list", "milk, eggs, tea")
	moveTo(two, "milk, eggs, tea")
	commandsFrom(one, two)
	write(two, "list", "tea, and more of it")
	moveTo(one, "tea, and more of it")
	commandsFrom(two, one)
	moveTo(two, "tea, and more of it")
	upgrade(one)

	for _, kept := range []bool{false, true} {
		i := slices.IndexFunc(old, func(s replica.Saved) bool { return s.Kept == kept })
		if i < 0 {
			t.Fatalf("the saved states are %+v", old)
		}
		one.Must("data", "restore", "--yes", "notes", "--id", fmt.Sprint(old[i].ID))
		hasList := !kept || old[i].Partial // which is laid over the present data
		if got := folderContent(c, two, false); (got["list"] == "milk") != hasList || (got["own"] == "mine") != kept {
			t.Fatalf("after the restore of %+v, the program runs on %v", old[i], got)
		}
		_, token = awaitHolder(c, "notes", token, one, two)
	}
}
