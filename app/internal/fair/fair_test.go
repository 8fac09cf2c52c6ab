package fair

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// The manual gives these numbers.
func TestGreedyUsersThatAReserveOutlasts(t *testing.T) {
	for _, c := range []struct {
		pool          Pool
		first, greedy int
		small         int
	}{
		{Keys, 181, 90, 1},
		{Sessions, 8, 20, 1},
		{Locks, 4, 15, 1},
		{Objects, 2, 4, 1},
		{Queues, 2, 10, 1},
		{JobBytes, 5191, 255, 400},
	} {
		free := c.pool.Reserve
		for user := range c.greedy {
			held := 0
			for ; c.pool.Admits(free, 1, held); held++ {
				free--
			}
			if user == 0 && held != c.first {
				t.Errorf("%+v: the first user gets %d, want %d", c.pool, held, c.first)
			}
		}
		if !c.pool.Admits(free, c.small, 0) {
			t.Errorf("%+v: only %d are left", c.pool, free)
		}
	}
}

func claimOn(free *atomic.Int64, user ...string) Claim {
	return Claim{User: user, Cost: 1, Lasts: func() bool { return true }, Look: func() (int, int) { return int(free.Load()), 0 }}
}

func TestLoopOfProcessesCountsAsItsGroup(t *testing.T) {
	g := Gate{Pool: Sessions}
	var free atomic.Int64
	free.Store(200)
	take := func() error { free.Add(-1); return nil }
	for process := range 200 {
		_ = g.Pass(t.Context(), claimOn(&free, fmt.Sprint(process), "loop"), take)
	}
	if err := g.Pass(t.Context(), claimOn(&free, "small", "other"), take); err != nil {
		t.Error(err)
	}
}

// Each commit takes the same time on all devices.
func TestProposalsInFlightLeaveTheReserve(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var free atomic.Int64
		free.Store(300)
		var callers sync.WaitGroup
		const devices = 3
		for range devices {
			g := &Gate{Pool: Sessions}
			for range 300 {
				callers.Go(func() {
					_ = g.Pass(t.Context(), claimOn(&free, "greedy"), func() error { <-time.After(time.Millisecond); free.Add(-1); return nil })
				})
			}
		}
		callers.Wait()
		if left := int(free.Load()); left > Sessions.Reserve || left < Sessions.Reserve/2 {
			t.Errorf("%d are left", left)
		}
	})
}

func TestEndlessNewUsersStayWithinTheirOutermostGroup(t *testing.T) {
	g := Gate{Pool: Keys}
	var free atomic.Int64
	free.Store(int64(Keys.Reserve))
	for i := range Keys.Reserve {
		_ = g.Pass(t.Context(), claimOn(&free, fmt.Sprint(i), fmt.Sprint(i), "socket"), func() error { free.Add(-1); return nil })
	}
	if left := int(free.Load()); left != Keys.Reserve/2 {
		t.Errorf("%d are left", left)
	}
}
