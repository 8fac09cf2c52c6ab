package integration

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// The lock of a rebooted device expires under a leader of the previous release, which counts each read
// of that device as a renewal. A wrapper of that release keeps another lock through the new agent.
func TestInheritedLockExpiresUnderAReleasedLeader(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &cluster{t: t, net: net, agents: withKey(t, net, 3, append(peersOf(3), "EDGERAFT_BOOTSTRAP_EXPECT=3")...)}
	owner := c.agents[0]
	released := lab.ReleaseBinary(t, lab.PreviousRelease)
	for _, a := range c.others(owner) {
		a.release = released
	}
	for _, a := range c.agents {
		a.start()
	}
	c.awaitMembers()
	lab.Eventually(t, "the lock is taken", time.Minute, func() error {
		_, err := owner.client.AcquireLock(t.Context(), "app", client.AcquireOptions{})
		return err
	})
	owner.proc.Kill()
	c.awaitLeader(c.others(owner))
	owner.env = append(owner.env, "BOOT_ID=another")
	owner.start()

	starts := filepath.Join(t.TempDir(), "starts")
	const program = `echo "$EDGERAFT_LOCK" >> "$0"; exec sleep 1000`
	owner.release = released
	owner.run("lock", "other", "--", "sh", "-c", program, starts)
	awaitText(t, starts, "other\n")
	c.agents[1].run("lock", "other", "--", "sh", "-c", program, starts)
	c.agents[1].run("lock", "app", "--", "sh", "-c", program, starts)
	awaitText(t, starts, "other\napp\n")
}
