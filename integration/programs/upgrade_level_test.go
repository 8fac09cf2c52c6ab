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

// raiseEntry is what `log dump` shows for the entry that raises the level.
var raiseEntry = fmt.Sprint("members need level ", lock.KnownLevel())

// awaitNewRules reads the log, because a call that needs the new rules would itself try to bring them.
func awaitNewRules(a *harness.Agent) {
	a.T.Helper()
	lab.Eventually(a.T, "the level has risen", 2*time.Minute*harness.Slowness, func() error {
		dump, err := a.CLI("", "log", "dump")
		return cmp.Or(err, harness.Lacking(dump, raiseEntry))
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
			awaitNewRules(one)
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
	for _, refused := range [][]string{{"queue", "put", testQueue, "refused"}, {"restore", "--yes", backup}} {
		upgraded.Fails(refused, harness.ExitNo, api.CodeUpgradeNeeded, "no word from "+off.Name())
	}
	sendsLines(upgraded, numbers(1, 3), "queue", "put", "--outbox", testQueue)
	upgraded.AwaitFinding("outbox_stuck")
	if strings.Contains(released.Must("log", "dump"), raiseEntry) {
		t.Fatal("the level has risen while a member is off")
	}

	off.Start()
	for _, a := range c.Agents {
		awaitNewRules(a)
		awaitQueue(a, api.Queue{Waiting: 3})
	}

	// The last release has this level too, so the way back stays open.
	upgraded.Proc.Terminate(time.Minute)
	upgraded.Release = released.Release
	upgraded.Start()
	awaitQueue(upgraded, api.Queue{Waiting: 3})
}
