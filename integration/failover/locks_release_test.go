package failover

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The lock of a rebooted device expires under a leader of the last release.
// A wrapper of that release keeps another lock through the new agent.
func TestInheritedLockExpiresUnderAReleasedLeader(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net, Agents: harness.WithKey(t, net, 3, append(harness.PeersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)}
	owner := c.Agents[0]
	released := lab.ReleaseBinary(t, lab.LastRelease)
	for _, a := range c.Others(owner) {
		a.Release = released
	}
	for _, a := range c.Agents {
		a.Start()
	}
	c.AwaitMembers()
	lab.Eventually(t, "the lock is taken", time.Minute, func() error {
		_, err := owner.Client.AcquireLock(t.Context(), "app", client.AcquireOptions{})
		return err
	})
	owner.Proc.Kill()
	c.AwaitLeader(c.Others(owner))
	owner.Env = append(owner.Env, "BOOT_ID=another")
	owner.Start()

	starts := filepath.Join(t.TempDir(), "starts")
	const program = `echo "$EDGERAFT_LOCK" >> "$0"; exec sleep 1000`
	owner.Release = released
	owner.Run("lock", "other", "--", "sh", "-c", program, starts)
	harness.AwaitText(t, starts, "other\n")
	c.Agents[1].Run("lock", "other", "--", "sh", "-c", program, starts)
	c.Agents[1].Run("lock", "app", "--", "sh", "-c", program, starts)
	harness.AwaitText(t, starts, "other\napp\n")
}
