package programs

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// jointCluster is founded by three devices together.
func jointCluster(t *testing.T) *harness.Cluster {
	net := lab.New(t, 3)
	settings := append(harness.PeersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3", "EDGERAFT_TIMING_HEARTBEAT=200ms", "EDGERAFT_TIMING_ELECTION=1s")
	c := &harness.Cluster{T: t, Net: net, Agents: harness.WithKey(t, net, 3, settings...)}
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	return c
}

// raiseEntry returns what `log dump` shows for the entry that raises the level.
func raiseEntry(level int) string { return fmt.Sprint("members need level ", level) }

// awaitLevel reads the log, because a call that needs the new rules would itself try to bring them.
func awaitLevel(a *harness.Agent, level int) {
	a.T.Helper()
	lab.Eventually(a.T, "the level has risen", 2*time.Minute*harness.Slowness, func() error {
		dump, err := a.CLI("", "log", "dump")
		return cmp.Or(err, harness.Lacking(dump, raiseEntry(level)))
	})
}

func TestNewClusterHasAllRulesWhileADeviceIsOff(t *testing.T) {
	t.Parallel()
	for name, form := range map[string]func(*testing.T) *harness.Cluster{
		"init":  func(t *testing.T) *harness.Cluster { return harness.ReleasedCluster(t, "") },
		"joint": jointCluster,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := form(t)
			one := c.Agents[0]
			off := c.Agents[2]
			awaitLevel(one, lock.KnownLevel())
			off.AwaitCLI("list")
			off.Proc.Terminate(time.Minute)
			c.AwaitLeader(c.Others(off))
			one.Must("queue", "put", "--within", "10m", testQueue, "bed 1")
		})
	}
}

func TestLevelRisesOnceAllMembersCanFollow(t *testing.T) {
	t.Parallel()
	c := harness.ClusterWithOldRules(t)
	upgraded, released, off := c.Agents[0], c.Agents[1], c.Agents[2]
	off.Proc.Kill()
	upgraded.Upgrade()
	upgraded.AwaitCLI("put", "door", "open")
	upgraded.AwaitFinding("older_rules", off.Name())
	backup := upgraded.Path("backup")
	upgraded.MustDecide(t, "backup", backup)
	upgraded.Fails([]string{"queue", "put", testQueue, "refused"}, harness.ExitNo, api.CodeUpgradeNeeded, "no word from "+off.Name())
	upgraded.Fails([]string{"restore", "--yes", backup}, harness.ExitNo, api.CodeUpgradeNeeded)
	sendsLines(upgraded, numbers(1, 3), "queue", "put", "--outbox", testQueue)
	upgraded.AwaitFinding("outbox_stuck")
	if strings.Contains(released.Must("log", "dump"), raiseEntry(lock.LeastLevel)) {
		t.Fatal("the level has risen while a member is off")
	}

	off.Start()
	for _, a := range c.Agents {
		awaitLevel(a, lock.LeastLevel)
		awaitQueue(a, api.Queue{Waiting: 3})
	}

	// The last release has this level too, so the way back stays open.
	upgraded.Proc.Terminate(time.Minute)
	upgraded.Release = released.Release
	upgraded.Start()
	awaitQueue(upgraded, api.Queue{Waiting: 3})

	// Subscriptions need all members, and then the way back is barred.
	upgraded.Upgrade()
	off.Upgrade()
	off.AwaitCLI("list")
	upgraded.AwaitCLI("list")
	upgraded.Fails([]string{"queue", "subscribe", "door"}, harness.ExitNo, api.CodeUpgradeNeeded, released.Name())
	lastRelease := released.Release
	released.Upgrade()
	upgraded.AwaitCLI("queue", "subscribe", "door")
	released.Proc.Terminate(time.Minute)
	released.Release = lastRelease
	released.Expect(harness.ExitNo, "version", "run")
}
