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

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// The agents are upgraded one by one under writes. The program under the old wrapper runs throughout,
// with an old and with a new leader, and afterwards moves to a new wrapper.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	c := &harness.Locked{
		Cluster: harness.ReleasedCluster(t, lab.LastRelease), Wrappers: map[*harness.Agent]*lab.Process{}, File: filepath.Join(t.TempDir(), "runs"),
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

// A cluster of release 0.1 migrates on the device that missed the last write.
func TestMigrationOfFirstRelease(t *testing.T) {
	t.Parallel()
	c := harness.UnformedCluster(t, "", "EDGERAFT_FLASH_COMMIT_WINDOW=0s")
	behind, ahead := c.Agents[2], c.Agents[:2]
	for i, a := range c.Agents {
		a.Unpack(lab.FirstRelease + "/cluster-" + "abc"[i:i+1])
		a.Env = append(a.Env, "EDGERAFT_BOOTSTRAP_EXPECT=3") // must not found an empty cluster
		a.Start()
		a.AwaitFinding("migration_pending")
		a.AwaitLog("obsolete")
	}
	behind.Fails([]string{"migrate"}, harness.ExitNo, "majority")
	behind.Must("migrate", filepath.Join(ahead[0].Dir, "data", "log.db.623af0f"))
	c.AwaitMembers()
	for _, a := range c.Agents {
		a.AwaitCLI("status")
		if got := a.AwaitCLI("get", "door"); got != "closed" {
			t.Errorf("on %s the door is %q", a.Name(), got)
		}
	}
}

// Every command and flag in the help of the last release is still accepted, apart from those that the changelog lists.
func TestFlagsOfLastRelease(t *testing.T) {
	t.Parallel()
	commandLine := regexp.MustCompile(`(?m)^  ([a-z]+(?: [a-z]+)?)  `)
	flagLine := regexp.MustCompile(`(?m)^  (--[a-z-]+)`)
	now := harness.NewAgent(t, nil, 1)
	then := harness.NewAgent(t, nil, 2)
	then.Release = lab.ReleaseBinary(t, lab.LastRelease)
	flags := 0
	for _, command := range commandLine.FindAllStringSubmatch(then.Must("help", "all"), -1) {
		name := strings.Fields(command[1])
		for _, flag := range flagLine.FindAllStringSubmatch(then.Must(append(name, "--help")...), -1) {
			if command[1] == "files accept" || flag[1] == "--files" {
				continue
			}
			flags++
			// --help keeps the command from running. The value need not be valid.
			_, err := now.CLI("", slices.Concat(name, []string{flag[1] + "=1", "--help"})...)
			if err != nil && !strings.Contains(err.Error(), "invalid value") {
				t.Error(err)
			}
		}
	}
	if flags < 100 {
		t.Errorf("the help has only %d flags", flags)
	}
}

// The package replaces the configuration file. A person who then puts the earlier program back keeps that file.
func TestLastReleaseReadsThePackagedConfiguration(t *testing.T) {
	t.Parallel()
	packaged, err := os.ReadFile("../../packaging/edgeraft.toml")
	if err != nil {
		t.Fatal(err)
	}
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	a.Release = lab.ReleaseBinary(t, lab.LastRelease)
	if err := os.WriteFile(a.Path("edgeraft.toml"), packaged, 0o600); err != nil {
		t.Fatal(err)
	}
	a.Env = append(a.Env, "EDGERAFT_DATA_DIR="+a.Path("data"))
	a.Start()
	a.Must("init")
}
