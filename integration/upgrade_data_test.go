package integration

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

// Each release is the holder of the other in turn. In the end, what the earlier one has saved is restored.
func TestUpgradeOfData(t *testing.T) {
	t.Parallel()
	for _, revision := range []string{lab.ThirdRelease, lab.FourthRelease, lab.FifthRelease, lab.SixthRelease} {
		t.Run(revision, func(t *testing.T) {
			t.Parallel()
			upgradeOfData(t, revision)
		})
	}
}

func upgradeOfData(t *testing.T, revision string) {
	c := &folders{cluster: releasedCluster(t, revision), dirs: map[*agent]string{}, proc: map[*agent]*lab.Process{}}
	one := c.agents[0]
	two := c.agents[1]
	run := func(a *agent) {
		args := a.commandLine("lock", "--restart", "--data", c.dirs[a], "notes", "--", "sleep", "1000")
		c.proc[a] = c.net.Start(a.i, lab.Command{Name: "the notes of " + a.name(), Env: a.env, Args: args})
	}
	write := func(a *agent, name, text string) {
		if err := os.WriteFile(c.dirs[a]+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var token uint64
	moveTo := func(a *agent, want string) {
		t.Helper()
		a.awaitCLI("locks", "move", "notes", a.name())
		_, token = c.awaitHolder("notes", token, one, two)
		if got := c.content(a, false); got["list"] != want {
			t.Fatalf("the program runs on %v, want %q", got, want)
		}
	}
	upgrade := func(a *agent) {
		c.proc[a].Kill()
		a.upgrade()
		run(a)
		lab.Eventually(t, "the new release answers", time.Minute, func() error {
			copies, err := replica.Copies(t.Context(), a.client, "notes")
			if !slices.ContainsFunc(copies, func(c replica.DeviceCopy) bool { return c.DeviceName == a.name() && c.Format > 0 }) {
				return fmt.Errorf("%+v, %v", copies, err)
			}
			return nil
		})
		_, token = c.awaitHolder("notes", 0, one, two)
	}
	c.dirs[one] = t.TempDir()
	c.dirs[two] = t.TempDir()
	write(one, "list", "milk")
	write(two, "own", "mine")
	run(one)
	c.awaitHolder("notes", 0, one)
	run(two)
	c.awaitHolder("notes", 0, one, two)
	write(one, "list", "milk, eggs")
	lab.Eventually(t, "the release has a restore point", time.Minute, func() error {
		if out := two.must("data", "list", "notes"); !strings.Contains(out, "restore point") {
			return errors.New(out)
		}
		return nil
	})

	upgrade(two)
	var old []replica.Saved
	// The device may be missing from one answer, as its agent has just restarted.
	lab.Eventually(t, "the kept files and the restore point are listed", time.Minute, func() error {
		if old = two.savedStates("notes"); len(old) < 2 {
			return fmt.Errorf("%+v", old)
		}
		return nil
	})
	write(one, "list", "milk, eggs, tea")
	moveTo(two, "milk, eggs, tea")
	write(two, "list", "tea, and more of it")
	moveTo(one, "tea, and more of it")
	moveTo(two, "tea, and more of it")
	upgrade(one)

	for _, kept := range []bool{false, true} {
		i := slices.IndexFunc(old, func(s replica.Saved) bool { return s.Kept == kept })
		if i < 0 {
			t.Fatalf("the saved states are %+v", old)
		}
		one.must("data", "restore", "--yes", "notes", "--id", fmt.Sprint(old[i].ID))
		hasList := !kept || old[i].Partial // which is laid over the present data
		if got := c.content(two, false); (got["list"] == "milk") != hasList || (got["own"] == "mine") != kept {
			t.Fatalf("after the restore of %+v, the program runs on %v", old[i], got)
		}
		_, token = c.awaitHolder("notes", token, one, two)
	}
}
