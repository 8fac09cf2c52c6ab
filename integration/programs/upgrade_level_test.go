package programs

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// jointCluster is founded by three devices together. The last one has this program, or the one under test for "".
func jointCluster(t *testing.T, last string) *harness.Cluster {
	net := lab.New(t, 3)
	settings := append(harness.PeersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3", "EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
	c := &harness.Cluster{T: t, Net: net, Agents: harness.WithKey(t, net, 3, settings...)}
	c.Agents[2].Release = last
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	return c
}

// awaitSettledFounding waits until the device no longer tries to raise the level of its new cluster.
func awaitSettledFounding(a *harness.Agent) {
	a.T.Helper()
	lab.Eventually(a.T, "the founding is settled", time.Minute*harness.Slowness, func() error {
		if _, err := os.Stat(filepath.Join(a.Path("data"), "founder")); err == nil {
			return fs.ErrExist
		}
		return nil
	})
}

// restartWith has a device go on with an earlier release.
func restartWith(a *harness.Agent, release string) {
	a.Proc.Terminate(time.Minute)
	a.Release = lab.ReleaseBinary(a.T, release)
	a.Start()
}

func TestNewClusterHasAllRulesWhileADeviceIsOff(t *testing.T) {
	t.Parallel()
	for name, form := range map[string]func(*testing.T) *harness.Cluster{
		"init":  func(t *testing.T) *harness.Cluster { return harness.ReleasedCluster(t, "") },
		"joint": func(t *testing.T) *harness.Cluster { return jointCluster(t, "") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := form(t)
			one := c.Agents[0]
			off := c.Agents[2]
			awaitSettledFounding(one)
			off.AwaitCLI("list")
			off.Proc.Terminate(time.Minute)
			c.AwaitLeader(c.Others(off))
			one.Must("queue", "put", "--within", "10m", testQueue, "bed 1")
			c.ExpectNoDowngrade(t, off, lab.SixthRelease, "the identity file")
		})
	}
}

func TestLevelOfBatchesWaitsUntilNoMemberCanBeRelease6(t *testing.T) {
	t.Parallel()
	source := harness.LoneAgent(t)
	source.Must("put", "door", "shut")
	file := source.Path("backup")
	source.MustDecide(t, "backup", file)
	restore := []string{"restore", "--yes", file}

	c := jointCluster(t, lab.ReleaseBinary(t, lab.SixthRelease))
	one := c.Agents[0]
	two := c.Agents[1]
	old := c.Agents[2]
	awaitSettledFounding(one)
	awaitSettledFounding(two)
	one.AwaitCLI("queue", "put", "--idempotency-key", "first", "--within", "1h", testQueue, "bed 1")
	one.AwaitFinding("older_rules", "Upgrade "+old.Name())
	one.Fails(restore, harness.ExitNo, api.CodeUpgradeNeeded, old.Name())
	one.Must("queue", "put", "--within", "1ms", testQueue, "too late")
	sendsLines(two, numbers(1, 3), "queue", "put", "--outbox", testQueue)
	awaitQueue(one, api.Queue{Waiting: 4, Failed: 1})
	one.Fails([]string{"queue", "retry", testQueue}, harness.ExitNo, api.CodeUpgradeNeeded, "by their IDs")
	restartWith(two, lab.SixthRelease)
	awaitQueue(two, api.Queue{Waiting: 4, Failed: 1})

	two.Upgrade()
	old.Upgrade()
	one.AwaitCLI(restore...)
	old.AwaitCLI("get", "door")
	refusesDowngrade(old, lab.SixthRelease)
}
