package integration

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
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// releasedCluster forms a cluster of three with the real program of a release, or with the program under
// test for "".
func releasedCluster(t *testing.T, revision string, settings ...string) *cluster {
	c := &cluster{t: t, net: lab.New(t, 3)}
	settings = append(settings, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521",
		"EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
	for i := range 3 {
		a := newAgent(t, c.net, i+1, settings...)
		if revision != "" {
			a.release = lab.ReleaseBinary(t, revision)
		}
		c.agents = append(c.agents, a)
	}
	c.form()
	return c
}

// upgrade replaces the agent by the program under test.
func (a *agent) upgrade() {
	if a.proc.Running() {
		a.proc.Terminate(30 * time.Second * slowness)
	}
	a.release = ""
	a.start()
}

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
	c := &locked{
		cluster: releasedCluster(t, revision), wrappers: map[*agent]*lab.Process{}, file: filepath.Join(t.TempDir(), "runs"),
		ttl: 15 * time.Second, // an agent must restart within it, also on a busy machine
	}
	if err := runs.Create(c.file); err != nil {
		t.Fatal(err)
	}
	for _, a := range c.agents {
		c.startWrapper(a)
	}
	owner, worker := c.owner(0)
	standby := c.others(owner)
	c.load = startLoad(t, c.agents)
	c.awaitProgress(c.agents)
	for _, a := range []*agent{standby[0], owner, standby[1]} {
		a.upgrade()
		for _, leader := range []*agent{standby[1], a} {
			a.awaitCLI("members", "transfer", leader.name())
			c.awaitProgress(c.agents)
		}
	}
	c.load.end()
	upgraded := runs.Now()
	c.check("after the upgrade")
	lab.Eventually(t, "the program outlives a TTL", 4*c.ttl, func() error {
		if newest := c.newest(); newest.Last() < upgraded+c.ttl {
			return fmt.Errorf("the newest worker is %+v", newest)
		}
		return nil
	})
	if n := len(c.workers()); n != 1 {
		t.Fatalf("the program was started %d times", n)
	}

	for _, a := range standby {
		c.wrappers[a].Kill()
		c.startWrapper(a)
	}
	c.wrappers[owner].Kill()
	c.owner(worker.First())
	c.judge()
}

// awaitCLI repeats a command until it succeeds, and returns its output.
func (a *agent) awaitCLI(args ...string) (out string) {
	a.t.Helper()
	lab.Eventually(a.t, strings.Join(args, " "), time.Minute*slowness, func() (err error) {
		out, err = a.cli("", args...)
		return err
	})
	return strings.TrimSpace(out)
}

// A cluster of release 0.1 migrates on the device that missed the last writes, and keeps its whole history.
func TestMigrationOfFirstRelease(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, lab.FirstRelease, "EDGERAFT_FLASH_COMMIT_WINDOW=0s")
	behind, ahead := c.agents[2], c.agents[:2]
	c.load = startLoad(t, c.agents)
	c.awaitProgress(c.agents)
	behind.proc.Kill()
	c.awaitProgress(ahead)
	c.load.end()
	ahead[0].must("put", "door", "closed", "--idempotency-key", "close")
	for _, a := range ahead {
		a.proc.Kill()
	}
	for _, a := range c.agents {
		a.env = append(a.env, "EDGERAFT_BOOTSTRAP_EXPECT=3") // must not found an empty cluster
		a.upgrade()
		a.awaitFinding("migration_pending")
		a.awaitLog("obsolete")
	}
	behind.fails([]string{"migrate"}, exitNo, "majority")
	behind.must("migrate", filepath.Join(ahead[0].dir, "data", "log.db.623af0f"))
	c.awaitMembers()
	c.check("after the migration")
	for _, a := range c.agents {
		a.awaitCLI("status")
		if got := a.awaitCLI("get", "door"); got != "closed" {
			t.Errorf("on %s the door is %q", a.name(), got)
		}
	}
}

// Every command and flag in the help of a release is still accepted.
func TestFlagsOfReleases(t *testing.T) {
	t.Parallel()
	commandLine := regexp.MustCompile(`(?m)^  ([a-z]+(?: [a-z]+)?)  `)
	flagLine := regexp.MustCompile(`(?m)^  (--[a-z-]+)`)
	now := newAgent(t, nil, 1)
	tried := map[string]bool{} // most flags are in several releases
	for _, revision := range []string{lab.FirstRelease, lab.PreviousRelease, lab.ThirdRelease, lab.FourthRelease, lab.FifthRelease, lab.SixthRelease} {
		then := newAgent(t, nil, 2)
		then.release = lab.ReleaseBinary(t, revision)
		allCommands := []string{"help"}
		if !slices.Contains([]string{lab.FirstRelease, lab.PreviousRelease, lab.ThirdRelease}, revision) {
			allCommands = []string{"help", "all"}
		}
		flags := 0
		for _, command := range commandLine.FindAllStringSubmatch(then.must(allCommands...), -1) {
			name := strings.Fields(command[1])
			for _, flag := range flagLine.FindAllStringSubmatch(then.must(append(name, "--help")...), -1) {
				flags++
				line := command[1] + " " + flag[1]
				if tried[line] {
					continue
				}
				tried[line] = true
				// --help keeps the command from running. The value need not be valid.
				_, err := now.cli("", slices.Concat(name, []string{flag[1] + "=1", "--help"})...)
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
	c := releasedCluster(t, lab.PreviousRelease)
	one, two, old := c.agents[0], c.agents[1], c.agents[2]
	one.upgrade()
	two.upgrade()
	for _, leader := range []*agent{old, two} {
		one.awaitCLI("members", "transfer", leader.name())
		one.fails([]string{"drain", one.name()}, exitNo, "upgrade edgeraft on "+old.name())
	}
	released := old.release
	old.upgrade()
	one.awaitCLI("drain", one.name())
	old.proc.Kill()
	one.awaitCLI("undrain", one.name())

	// A new card with the previous release stays out.
	if err := os.RemoveAll(filepath.Join(old.dir, "data")); err != nil {
		t.Fatal(err)
	}
	old.release = released
	old.start()
	old.awaitFinding("not_admitted", "newer version")
	status, err := old.client.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	two.fails([]string{"members", "add", status.Node.ID, "--name", "late"}, exitNo, "upgrade the device")
}

// expectNoDowngrade starts a stopped agent with an earlier release, which must end for this reason.
func (c *cluster) expectNoDowngrade(t *testing.T, back *agent, release, reason string) {
	t.Helper()
	back.release = lab.ReleaseBinary(t, release)
	back.proc = c.net.Start(back.i, lab.Command{Name: "the earlier release", Args: back.commandLine("run"), Env: back.env})
	if err := back.proc.Wait(30 * time.Second * slowness); err == nil || !strings.Contains(back.proc.Log(), reason) {
		t.Fatalf("the earlier release ended with: %v", err)
	}
}

// The earlier release cannot read an acquire with a short lease. It would take the lock for free, and run a second copy.
func TestNoDowngradeAfterFast(t *testing.T) {
	t.Parallel()
	c := upgradedCluster(t)
	one, back := c.agents[0], c.agents[2]
	if err := one.client.DefineService(t.Context(), api.ServiceSpec{Name: "web", Units: []string{"web.service"}, Fast: true}); err != nil {
		t.Fatal(err)
	}
	one.awaitCLI("put", "after", "the level")
	back.awaitCLI("get", "after")
	back.proc.Terminate(30 * time.Second * slowness)

	c.expectNoDowngrade(t, back, lab.ThirdRelease, "another version of edgeraft")
	back.upgrade()
	back.awaitCLI("get", "after")
}

// The package replaces the configuration file. A person who then puts the earlier program back keeps that file.
func TestLastReleaseReadsThePackagedConfiguration(t *testing.T) {
	t.Parallel()
	packaged, err := os.ReadFile("../packaging/edgeraft.toml")
	if err != nil {
		t.Fatal(err)
	}
	for _, revision := range []string{lab.ThirdRelease, lab.SixthRelease} {
		t.Run(revision, func(t *testing.T) {
			a := newAgent(t, lab.New(t, 1), 1)
			a.release = lab.ReleaseBinary(t, revision)
			if err := os.WriteFile(a.path("edgeraft.toml"), packaged, 0o600); err != nil {
				t.Fatal(err)
			}
			a.env = append(a.env, "EDGERAFT_DATA_DIR="+a.path("data"))
			a.start()
			a.must("init")
		})
	}
}
