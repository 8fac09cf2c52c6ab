package lock

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// runningOwner returns a running agent that has just renewed a lock with a TTL of 10 s.
func runningOwner(t *testing.T, c *cluster) (*Agent, Held) {
	t.Helper()
	a := c.agent(attic)
	go a.Run(t.Context())
	l, err := a.Acquire(t.Context(), Request{Name: "boiler"})
	if err != nil {
		t.Fatal(err)
	}
	<-time.After(123 * time.Millisecond) // out of step with the agent's checks
	held := Held{l.Name, l.Token}
	if _, err := a.Renew(t.Context(), held); err != nil {
		t.Fatal(err)
	}
	return a, held
}

// The wrapper and its guard were killed. No program runs until the agent releases the lock.
func TestUnclaimedLockIsFreeAfterExactlyOneTTL(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		runningOwner(t, c)
		renewed := time.Now()
		<-c.locks.Changed()
		if got, want := time.Since(renewed).Round(10*time.Millisecond), 10*time.Second; got != want || len(c.locks.Locks()) != 0 {
			t.Errorf("after %v the locks are %+v; want none after %v", got, c.locks.Locks(), want)
		}
	})
}

func TestFailedReleaseIsRepeatedAfterHalfATTL(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a, held := runningOwner(t, c)
		c.setOffline(true)
		if err := a.Release(t.Context(), held); !errors.Is(err, raft.ErrNoLeader) {
			t.Fatalf("a release without a leader: %v", err)
		}
		c.setOffline(false)
		failed := time.Now()
		<-c.locks.Changed()
		if got, want := time.Since(failed).Round(10*time.Millisecond), 5*time.Second; got != want || len(c.locks.Locks()) != 0 {
			t.Errorf("after %v the locks are %+v; want none after %v", got, c.locks.Locks(), want)
		}
	})
}

func TestAgentReleasesUnclaimedLocks(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a := c.agent(attic)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- a.Run(ctx) }()
		l, err := a.Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil {
			t.Fatal(err)
		}
		held := Held{"boiler", l.Token}
		for range 5 {
			<-time.After(8 * time.Second)
			if _, err := a.Renew(t.Context(), held); err != nil {
				t.Fatal(err)
			}
		}
		c.setOffline(true)
		if _, err := a.Renew(t.Context(), held); err == nil || errors.Is(err, ErrLost) {
			t.Errorf("without a leader a renewal says %v", err)
		}
		<-time.After(12 * time.Second)
		if _, err := a.Renew(t.Context(), held); !errors.Is(err, ErrLost) {
			t.Errorf("after the agent wanted to free the lock, a renewal says %v", err)
		}
		c.setOffline(false)
		<-time.After(7 * time.Second) // half of the TTL later it tries again
		if got := c.locks.Lock("boiler"); got.Owner != "" {
			t.Errorf("the agent did not release %+v", got)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
