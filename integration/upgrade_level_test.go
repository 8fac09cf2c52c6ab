package integration

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// upgradedCluster is founded by release 0.6, so it has the lowest level.
func upgradedCluster(t *testing.T, settings ...string) *cluster {
	c := releasedCluster(t, lab.SixthRelease, settings...)
	for _, a := range c.agents {
		a.upgrade()
	}
	c.awaitMembers()
	return c
}

// jointCluster is founded by three devices together. The last one has this program, or the one under test for "".
func jointCluster(t *testing.T, last string) *cluster {
	net := lab.New(t, 3)
	settings := append(peersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3", "EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
	c := &cluster{t: t, net: net, agents: withKey(t, net, 3, settings...)}
	c.agents[2].release = last
	for _, a := range c.agents {
		a.start()
	}
	c.awaitMembers()
	return c
}

// awaitSettledFounding waits until the device no longer tries to raise the level of its new cluster.
func (a *agent) awaitSettledFounding() {
	a.t.Helper()
	lab.Eventually(a.t, "the founding is settled", time.Minute*slowness, func() error {
		if _, err := os.Stat(filepath.Join(a.path("data"), "founder")); err == nil {
			return fs.ErrExist
		}
		return nil
	})
}

// restartWith has a device go on with an earlier release.
func (a *agent) restartWith(release string) {
	a.proc.Terminate(time.Minute)
	a.release = lab.ReleaseBinary(a.t, release)
	a.start()
}

func TestNewClusterHasAllRulesWhileADeviceIsOff(t *testing.T) {
	t.Parallel()
	for name, form := range map[string]func(*testing.T) *cluster{
		"init":  func(t *testing.T) *cluster { return releasedCluster(t, "") },
		"joint": func(t *testing.T) *cluster { return jointCluster(t, "") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := form(t)
			one := c.agents[0]
			off := c.agents[2]
			one.awaitSettledFounding()
			off.awaitCLI("list")
			off.proc.Terminate(time.Minute)
			c.awaitLeader(c.others(off))
			one.must("queue", "put", "--within", "10m", testQueue, "bed 1")
			c.expectNoDowngrade(t, off, lab.SixthRelease, "the identity file")
		})
	}
}

func TestLevelOfBatchesWaitsUntilNoMemberCanBeRelease6(t *testing.T) {
	t.Parallel()
	source := loneAgent(t)
	source.must("put", "door", "shut")
	file := source.path("backup")
	source.mustDecide(t, "backup", file)
	restore := []string{"restore", "--yes", file}

	c := jointCluster(t, lab.ReleaseBinary(t, lab.SixthRelease))
	one := c.agents[0]
	two := c.agents[1]
	old := c.agents[2]
	one.awaitSettledFounding()
	two.awaitSettledFounding()
	one.awaitCLI("queue", "put", "--idempotency-key", "first", "--within", "1h", testQueue, "bed 1")
	one.awaitFinding("older_rules", "Upgrade "+old.name())
	one.fails(restore, exitNo, api.CodeUpgradeNeeded, old.name())
	one.must("queue", "put", "--within", "1ms", testQueue, "too late")
	two.sendsLines(numbers(1, 3), "queue", "put", "--outbox", testQueue)
	one.awaitQueue(api.Queue{Waiting: 4, Failed: 1})
	one.fails([]string{"queue", "retry", testQueue}, exitNo, api.CodeUpgradeNeeded, "by their IDs")
	two.restartWith(lab.SixthRelease)
	two.awaitQueue(api.Queue{Waiting: 4, Failed: 1})

	two.upgrade()
	old.upgrade()
	one.awaitCLI(restore...)
	old.awaitCLI("get", "door")
	old.refusesDowngrade(lab.SixthRelease)
}
