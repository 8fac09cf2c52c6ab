package app

import (
	"context"
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// mixedNode has a member of an earlier release, until a test sets upgraded.
type mixedNode struct {
	*stackedNode
	upgraded bool
	asked    int
}

func (n *mixedNode) UseLevel(ctx context.Context, level int) error {
	if level < lock.LevelBatches || n.upgraded {
		return n.stackedNode.UseLevel(ctx, level)
	}
	n.asked++
	return ErrUpgradeNeeded
}

func TestOneProgramGetsTheReleasedLimitsAfterTheUpgrade(t *testing.T) {
	for name, released := range map[string]int{"objects": object.MaxObjects, "locks": lock.MaxLocks, "sessions": lock.MaxSessions} {
		t.Run(name, func(t *testing.T) {
			n := &mixedNode{stackedNode: newStackedNode(t)}
			n.socket.server.Node = n
			program := n.program("p")
			taken := 0
			takeAll := func() {
				for sharedResources[name].take(program, "p", taken).status == 200 {
					taken++
				}
			}
			takeAll()
			takeAll()
			// The members are asked only at the first refusal, because raiseLimits then pauses for levelRetry.
			if taken >= released || n.asked != 1 {
				t.Fatalf("beside an earlier release it got %d, and the members were asked %d times", taken, n.asked)
			}
			n.upgraded = true
			n.pass(raft.Time(levelRetry.Milliseconds()))
			takeAll()
			if taken < released {
				t.Errorf("it got %d of %d", taken, released)
			}
			if got := sharedResources[name].take(n.program("small"), "small", 0); got.status != 200 {
				t.Errorf("a small program got %s", got.body)
			}
			count := func() int { return len(n.locks.State().Locks()) + len(n.socket.server.Objects.State.List()) }
			n.must(n.app.Restore(n.app.Snapshot()))
			if count() != taken+1 {
				t.Errorf("the snapshot has %d of %d", count(), taken+1)
			}
		})
	}
}
