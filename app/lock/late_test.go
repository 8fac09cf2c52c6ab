package lock

import (
	"context"
	"errors"
	"testing"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// fullDisks is a cluster that answers reads, but refuses commands while full is set.
type fullDisks struct {
	*cluster
	full bool
}

func (c *fullDisks) Propose(ctx context.Context, command []byte) (envelope.Result, error) {
	if c.full {
		return envelope.Result{}, raft.ErrDiskFull
	}
	return c.cluster.Propose(ctx, command)
}

// Until a fence is committed, a release of the agent's predecessor may still take effect.
func TestLateRenewalFailsWithItsFence(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		l := acquireLease(t, c.agent(leaseOwner), "boiler")
		held := Held{l.Name, l.Token}
		node := &fullDisks{cluster: c, full: true}
		restarted := c.agent(leaseOwner)
		restarted.node = node
		if _, err := restarted.RenewLate(t.Context(), held); !errors.Is(err, raft.ErrDiskFull) {
			t.Errorf("a late renewal whose fence is refused: %v, want ErrDiskFull", err)
		}
		node.full = false
		before := c.index
		if _, err := restarted.RenewLate(t.Context(), held); err != nil || c.index != before+1 {
			t.Errorf("the next late renewal: %v after %d entries, want one fence", err, c.index-before)
		}
	})
}
