package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// The agents are upgraded one by one under writes. The program under the old wrapper runs throughout,
// with an old and with a new leader, and afterwards moves to a new wrapper.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	for _, revision := range []string{lab.PreviousRelease, lab.ThirdRelease, lab.FourthRelease, lab.FifthRelease, lab.SixthRelease} {
		t.Run(revision, func(t *testing.T) {
			t.Parallel()
			rollingUpgrade(t, revision)
		})
	}
}

func rollingUpgrade(t *testing.T, revision string) {
	c := &harness.Locked{
		Cluster: harness.ReleasedCluster(t, revision), Wrappers: map[*harness.Agent]*lab.Process{}, File: filepath.Join(t.TempDir(), "runs"),
		TTL: 15 * time.Second, // an agent must restart within it, also on a busy machine
	}
	if err := runs.Create(c.File); err != nil {
		t.Fatal(err)
	}
	for _, a := range c.Agents {
		c.StartWrapper(a)
	}
	owner, worker := c.Owner(0)
	standby := c.Others(owner)
	c.Load = harness.StartLoad(t, c.Agents)
	c.AwaitProgress(c.Agents)
	for _, a := range []*harness.Agent{standby[0], owner, standby[1]} {
		a.Upgrade()
		for _, leader := range []*harness.Agent{standby[1], a} {
			a.AwaitCLI("members", "transfer", leader.Name())
			c.AwaitProgress(c.Agents)
		}
	}
	c.Load.End()
	upgraded := runs.Now()
	c.Check("after the upgrade")
	lab.Eventually(t, "the program outlives a TTL", 4*c.TTL, func() error {
		if newest := c.Newest(); newest.Last() < upgraded+c.TTL {
			return fmt.Errorf("the newest worker is %+v", newest)
		}
		return nil
	})
	if n := len(c.Workers()); n != 1 {
		t.Fatalf("the program was started %d times", n)
	}

	for _, a := range standby {
		c.Wrappers[a].Kill()
		c.StartWrapper(a)
	}
	c.Wrappers[owner].Kill()
	c.Owner(worker.First())
	c.Judge()
}

// A cluster of release 0.1 migrates on the device that missed the last writes, and keeps its whole history.
func TestMigrationOfFirstRelease(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, lab.FirstRelease, "EDGERAFT_FLASH_COMMIT_WINDOW=0s")
	behind, ahead := c.Agents[2], c.Agents[:2]
	c.Load = harness.StartLoad(t, c.Agents)
	c.AwaitProgress(c.Agents)
	behind.Proc.Kill()
	c.AwaitProgress(ahead)
	c.Load.End()
	ahead[0].Must("put", "door", "closed", "--idempotency-key", "close")
	for _, a := range ahead {
		a.Proc.Kill()
	}
	for _, a := range c.Agents {
		a.Env = append(a.Env, "EDGERAFT_BOOTSTRAP_EXPECT=3") // must not found an empty cluster
		a.Upgrade()
		a.AwaitFinding("migration_pending")
		a.AwaitLog("obsolete")
	}
	behind.Fails([]string{"migrate"}, harness.ExitNo, "majority")
	behind.Must("migrate", filepath.Join(ahead[0].Dir, "data", "log.db.623af0f"))
	c.AwaitMembers()
	c.Check("after the migration")
	for _, a := range c.Agents {
		a.AwaitCLI("status")
		if got := a.AwaitCLI("get", "door"); got != "closed" {
			t.Errorf("on %s the door is %q", a.Name(), got)
		}
	}
}

// Every command and flag in the help of a release is still accepted.
func TestFlagsOfReleases(t *testing.T) {
	t.Parallel()
	commandLine := regexp.MustCompile(`(?m)^  ([a-z]+(?: [a-z]+)?)  `)
	flagLine := regexp.MustCompile(`(?m)^  (--[a-z-]+)`)
	now := harness.NewAgent(t, nil, 1)
	tried := map[string]bool{} // most flags are in several releases
	for _, revision := range []string{lab.FirstRelease, lab.PreviousRelease, lab.ThirdRelease, lab.FourthRelease, lab.FifthRelease, lab.SixthRelease} {
		then := harness.NewAgent(t, nil, 2)
		then.Release = lab.ReleaseBinary(t, revision)
		allCommands := []string{"help"}
		if !slices.Contains([]string{lab.FirstRelease, lab.PreviousRelease, lab.ThirdRelease}, revision) {
			allCommands = []string{"help", "all"}
		}
		flags := 0
		for _, command := range commandLine.FindAllStringSubmatch(then.Must(allCommands...), -1) {
			name := strings.Fields(command[1])
			for _, flag := range flagLine.FindAllStringSubmatch(then.Must(append(name, "--help")...), -1) {
				flags++
				line := command[1] + " " + flag[1]
				if tried[line] {
					continue
				}
				tried[line] = true
				// --help keeps the command from running. The value need not be valid.
				_, err := now.CLI("", slices.Concat(name, []string{flag[1] + "=1", "--help"})...)
				if err != nil && !strings.Contains(err.Error(), "invalid value") {
					t.Errorf("%s: %v", revision, err)
				}
			}
		}
		if flags < 100 {
			t.Errorf("the help of %s has only %d flags", revision, flags)
		}
	}
}

// Draining is the smallest command that the previous release cannot apply.
func TestNewCommandsWaitForAllMembers(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, lab.PreviousRelease)
	one, two, old := c.Agents[0], c.Agents[1], c.Agents[2]
	one.Upgrade()
	two.Upgrade()
	for _, leader := range []*harness.Agent{old, two} {
		one.AwaitCLI("members", "transfer", leader.Name())
		one.Fails([]string{"drain", one.Name()}, harness.ExitNo, "upgrade edgeraft on "+old.Name())
	}
	released := old.Release
	old.Upgrade()
	one.AwaitCLI("drain", one.Name())
	old.Proc.Kill()
	one.AwaitCLI("undrain", one.Name())

	// A new card with the previous release stays out.
	if err := os.RemoveAll(filepath.Join(old.Dir, "data")); err != nil {
		t.Fatal(err)
	}
	old.Release = released
	old.Start()
	old.AwaitFinding("not_admitted", "newer version")
	status, err := old.Client.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	two.Fails([]string{"members", "add", status.Node.ID, "--name", "late"}, harness.ExitNo, "upgrade the device")
}

// The earlier release cannot read an acquire with a short lease. It would take the lock for free, and run a second copy.
func TestNoDowngradeAfterFast(t *testing.T) {
	t.Parallel()
	c := harness.UpgradedCluster(t)
	one, back := c.Agents[0], c.Agents[2]
	if err := one.Client.DefineService(t.Context(), api.ServiceSpec{Name: "web", Units: []string{"web.service"}, Fast: true}); err != nil {
		t.Fatal(err)
	}
	one.AwaitCLI("put", "after", "the level")
	back.AwaitCLI("get", "after")
	back.Proc.Terminate(30 * time.Second * harness.Slowness)

	c.ExpectNoDowngrade(t, back, lab.ThirdRelease, "another version of edgeraft")
	back.Upgrade()
	back.AwaitCLI("get", "after")
}

// The package replaces the configuration file. A person who then puts the earlier program back keeps that file.
func TestLastReleaseReadsThePackagedConfiguration(t *testing.T) {
	t.Parallel()
	packaged, err := os.ReadFile("../../packaging/edgeraft.toml")
	if err != nil {
		t.Fatal(err)
	}
	for _, revision := range []string{lab.ThirdRelease, lab.SixthRelease} {
		t.Run(revision, func(t *testing.T) {
			a := harness.NewAgent(t, lab.New(t, 1), 1)
			a.Release = lab.ReleaseBinary(t, revision)
			if err := os.WriteFile(a.Path("edgeraft.toml"), packaged, 0o600); err != nil {
				t.Fatal(err)
			}
			a.Env = append(a.Env, "EDGERAFT_DATA_DIR="+a.Path("data"))
			a.Start()
			a.Must("init")
		})
	}
}
