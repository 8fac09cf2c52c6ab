package lock

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

const readTakes = 10 * gatherFor

// slowReads counts its reads.
type slowReads struct {
	*cluster
	count atomic.Int32
}

func (n *slowReads) Barrier(ctx context.Context) error {
	n.count.Add(1)
	if !clock.Sleep(ctx, readTakes) {
		return raft.ErrNoLeader
	}
	return nil
}

func TestRenewalsShareOnlyAReadThatStartsAfterThem(t *testing.T) {
	for name, c := range map[string]struct {
		firstLimit, secondAfter time.Duration
		reads                   int32
	}{
		"together":           {time.Second, gatherFor / 2, 1},
		"during the read":    {time.Second, 2 * gatherFor, 2},
		"the first gives up": {readTakes / 2, gatherFor / 2, 2},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			node := &slowReads{cluster: newCluster()}
			a := NewAgent(&node.locks.State, node, attic, 1, time.Second)
			boiler := acquireAndConfirm(t, a, "boiler")
			pump := acquireAndConfirm(t, a, "pump")
			node.count.Store(0)

			ctx, cancel := context.WithTimeout(t.Context(), c.firstLimit)
			defer cancel()
			var first sync.WaitGroup
			first.Go(func() { _, _ = a.Renew(ctx, boiler) })
			<-time.After(c.secondAfter)
			_, err := a.Renew(t.Context(), pump)
			first.Wait()
			if got := node.count.Load(); got != c.reads || err != nil {
				t.Errorf("%s: %d reads (%v), want %d", name, got, err, c.reads)
			}
		})
	}
}

func acquireAndConfirm(t *testing.T, a *Agent, name string) Held {
	t.Helper()
	l, err := a.Acquire(t.Context(), Request{Name: name})
	if err != nil {
		t.Fatal(err)
	}
	held := Held{name, l.Token}
	began := time.Now()
	if _, err := a.Renew(t.Context(), held); err != nil || time.Since(began) != readTakes {
		t.Fatalf("the first renewal took %v: %v", time.Since(began), err)
	}
	return held
}
