package lock

import (
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	leaseOwner  = raft.NodeID("aaaaaaaaaaaaaaaa")
	leaseLeader = raft.NodeID("bbbbbbbbbbbbbbbb")
)

func acquireLease(t *testing.T, a *Agent, name string) Lock {
	t.Helper()
	l, err := a.Acquire(t.Context(), Request{Name: name, Lease: 1500, Wait: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestShortLeaseOutlastsASnapshot(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a := c.agent(leaseOwner)
		acquireLease(t, a, "late")
		restored := newCluster().locks
		if err := restored.Restore(c.locks.Snapshot()); err != nil || restored.Lock("late").Lease != 1500 {
			t.Errorf("after a snapshot: %+v, %v", restored.Lock("late"), err)
		}
		if _, err := a.Acquire(t.Context(), Request{Name: "short", Lease: MinLease - 1}); !errors.Is(err, ErrBadCommand) {
			t.Errorf("a lease that is too short: %v", err)
		}
	})
}

func TestShortLeaseEndsEarlyOnlyIfItsOwnerIsGone(t *testing.T) {
	for gone, want := range map[bool]raft.Time{true: 1500, false: DefaultTTL} {
		testenv.Bubble(t, func(t *testing.T) {
			c := newCluster()
			a := c.agent(leaseOwner)
			if err := a.Raise(t.Context(), LevelLeases); err != nil {
				t.Fatal(err)
			}
			acquireLease(t, a, "boiler")
			lessor := NewLessor(&c.locks.State, leaseLeader)
			lessor.Gone = func(raft.NodeID) bool { return gone }
			var now raft.Time
			for lessor.Revoke(1, 0, now) == nil {
				now++
			}
			if now != want+1 {
				t.Errorf("gone is %t, and the lock is revoked after %d ms", gone, now)
			}
		})
	}
}

func TestSparedLockIsRevokedOnlyWhenItIsWanted(t *testing.T) {
	for wantedAt, want := range map[raft.Time]raft.Time{0: DefaultTTL + 1000, 60_000: 60_000, 3 * MaxTTL: DefaultTTL + MaxTTL + 1000} {
		testenv.Bubble(t, func(t *testing.T) {
			c := newCluster()
			acquireLease(t, c.agent(leaseOwner), "boiler")
			lessor := NewLessor(&c.locks.State, leaseLeader)
			var now raft.Time
			lessor.Spared = func(string) bool { return now < wantedAt }
			for lessor.Revoke(1, 0, now) == nil {
				now += 1000
			}
			if now != want {
				t.Errorf("a lock that is wanted after %d ms is revoked after %d ms", wantedAt, now)
			}
		})
	}
}

func TestLateRenewalWritesOnceAfterARestart(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		first := c.agent(leaseOwner)
		l := acquireLease(t, first, "boiler")
		restarted := c.agent(leaseOwner)
		for i, step := range []struct {
			agent  *Agent
			writes raft.Index
		}{{first, 0}, {restarted, 1}, {restarted, 0}} {
			before := c.index
			if _, err := step.agent.RenewLate(t.Context(), Held{l.Name, l.Token}); err != nil || c.index-before != step.writes {
				t.Errorf("renewal %d: %d entries, %v", i, c.index-before, err)
			}
		}
	})
}
