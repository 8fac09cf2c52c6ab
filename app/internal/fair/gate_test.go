package fair

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func claimOn(free *atomic.Int64, user ...string) Claim {
	return Claim{
		User: user, Cost: 1,
		Exists: func() bool { return false },
		Lasts:  func() bool { return true },
		Look:   func() (int, int) { return int(free.Load()), 0 },
	}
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

func TestEndlessNewUsersStayWithinTheirOutermostGroup(t *testing.T) {
	g := Gate{Pool: Keys}
	var free atomic.Int64
	free.Store(int64(Keys.Reserve))
	for i := range Keys.Reserve {
		_ = g.Pass(t.Context(), claimOn(&free, fmt.Sprint(i), fmt.Sprint(i), "socket"), func() error { free.Add(-1); return nil })
	}
	// The factor is 16 for a user, 4 for its group, and 1 for the socket. So the socket must leave free as much as it
	// holds, which is half of the reserve.
	if left := int(free.Load()); left != Keys.Reserve/2 {
		t.Errorf("%d are left, want half of the reserve", left)
	}
}

func TestProposalsInFlightLeaveTheReserve(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(40) {
		testenv.Bubble(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			var free atomic.Int64
			free.Store(300)
			var callers sync.WaitGroup
			const devices = 3
			for range devices {
				g := &Gate{Pool: Sessions}
				longest := 1 << rng.IntN(30)
				for range 300 {
					delay := time.Duration(rng.IntN(longest))
					callers.Go(func() {
						_ = g.Pass(t.Context(), claimOn(&free, "greedy"), func() error { <-time.After(delay); free.Add(-1); return nil })
					})
				}
			}
			callers.Wait()
			if left := int(free.Load()); left > Sessions.Reserve || left < Sessions.Reserve/2 {
				t.Errorf("seed %d: %d are left", seed, left)
			}
		})
	}
}

// stalled is a device whose proposals end when the test closes land.
type stalled struct {
	Gate
	free, proposed atomic.Int64
	land           chan struct{}
}

func newStalled(p Pool) *stalled {
	s := &stalled{Gate: Gate{Pool: p}, land: make(chan struct{})}
	s.free.Store(int64(100 * p.Reserve))
	return s
}

func (s *stalled) start(ctx context.Context, c Claim) <-chan error {
	result := make(chan error, 1)
	go func() {
		result <- s.Pass(ctx, c, func() error {
			s.proposed.Add(1)
			<-s.land
			s.free.Add(int64(-c.Cost))
			return nil
		})
	}()
	synctest.Wait()
	return result
}

func TestDelayedProposalsTakeOnlyAShare(t *testing.T) {
	for _, p := range []Pool{Keys, Sessions, Locks, Objects, Queues, JobBytes} {
		// One user may take at most a third of the reserve, and a hundred users at most half.
		for users, part := range map[int]int{1: 3, 100: 2} {
			testenv.Bubble(t, func(t *testing.T) {
				s := newStalled(p)
				for i := range 100 {
					c := claimOn(&s.free, fmt.Sprint(i%users), "loop")
					c.Cost = max(p.Reserve/64, 1)
					s.start(t.Context(), c)
				}
				s.free.Store(int64(p.Reserve)) // other devices take all the rest
				close(s.land)
				synctest.Wait()
				if taken := p.Reserve - int(s.free.Load()); taken > p.Reserve/part {
					t.Errorf("%+v: %d users took %d", p, users, taken)
				}
			})
		}
	}
}

func TestOnlyTheGreedyUserWaitsForItsTurn(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s := newStalled(Queues)
		put := func(ctx context.Context, user, queue string) <-chan error {
			c := claimOn(&s.free, user)
			c.Name = queue
			return s.start(ctx, c)
		}
		expectProposed := func(want int64) {
			t.Helper()
			synctest.Wait()
			if got := s.proposed.Load(); got != want {
				t.Errorf("%d were proposed, want %d", got, want)
			}
		}
		for i := range 50 {
			put(t.Context(), "greedy", fmt.Sprint(i))
		}
		// One user may have Queues.Reserve/inFlightWeight = 2 proposals in flight.
		expectProposed(2)
		for range 10 {
			put(t.Context(), "small", "one queue")
		}
		// All ten puts of the small user add the same queue, so none of them waits.
		expectProposed(12)
		brief, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := <-put(brief, "greedy", "late"); !errors.Is(err, ErrNoTurn) {
			t.Errorf("got %v", err)
		}
		close(s.land)
		// All 50 + 10 puts are proposed in the end. Only the late put has given up.
		expectProposed(60)
	})
}
