package lock

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// race lets a program wait for a lock on each device, and returns the winner.
func race(t *testing.T, devices ...*Agent) raft.NodeID {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var waiters sync.WaitGroup
	for _, a := range devices {
		waiters.Go(func() { _ = a.Run(ctx) })
		waiters.Go(func() {
			for ctx.Err() == nil {
				if _, err := a.Acquire(ctx, Request{Name: "boiler", Wait: time.Hour}); err == nil {
					cancel()
				}
			}
		})
	}
	waiters.Wait()
	return devices[0].state.Lock("boiler").Owner
}

func TestLastHolderGoesFirst(t *testing.T) {
	outages := map[string]func(t *testing.T, c *cluster, owner *Agent, held Held) *Agent{
		"the switch is away": func(t *testing.T, c *cluster, owner *Agent, held Held) *Agent {
			c.setOffline(true)
			defer c.setOffline(false)
			_, renewal := owner.Renew(t.Context(), held)
			<-time.After(6 * time.Second)
			if renewal == nil || owner.Release(t.Context(), held) == nil {
				t.Fatal("a call succeeded without a leader")
			}
			<-time.After(time.Minute)
			return owner
		},
		"all devices reboot": func(_ *testing.T, c *cluster, _ *Agent, _ Held) *Agent {
			return NewAgent(&c.locks.State, c, attic, 2, time.Second)
		},
	}
	for name, outage := range outages {
		for range 12 {
			testenv.Bubble(t, func(t *testing.T) {
				c := newCluster()
				owner := c.agent(attic)
				l, err := owner.Acquire(t.Context(), Request{Name: "boiler"})
				if err != nil {
					t.Fatal(err)
				}
				owner = outage(t, c, owner, Held{l.Name, l.Token})
				began := time.Now()
				if winner := race(t, owner, c.agent(cellar)); winner != attic || time.Since(began) > 13*time.Second {
					t.Errorf("%s: %q has the lock after %v", name, winner, time.Since(began))
				}
			})
		}
	}
}

func TestStandbyTakesOverIfTheLastHolderVanishesAgain(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		owner := c.agent(attic)
		l, err := owner.Acquire(t.Context(), Request{Name: "boiler"})
		revocation := record{Kind: kindRelease, Release: []Held{{l.Name, l.Token}}, Term: 1}
		if err := errors.Join(err, owner.Move(t.Context(), l.Name, attic), owner.propose(t.Context(), revocation)); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if winner := race(t, c.agent(cellar)); winner != cellar || time.Since(began) > 6*time.Second {
			t.Errorf("%q has the lock after %v", winner, time.Since(began))
		}
	})
}

// A device on which the program keeps failing must not win the lock back from a standby.
func TestLastLosesEveryRace(t *testing.T) {
	for round := range 60 {
		testenv.Bubble(t, func(t *testing.T) {
			c := newCluster()
			var waiters sync.WaitGroup
			for device, r := range map[raft.NodeID]Request{
				attic:  {Name: "boiler", Priority: Low, Last: true, Failed: round%3 == 2},
				cellar: {Name: "boiler", Priority: []Priority{Normal, Low, Low}[round%3], Last: round%3 == 2},
			} {
				a := c.agent(device)
				waiters.Go(func() { _, _ = a.Acquire(t.Context(), r) })
			}
			waiters.Wait()
			if owner := c.locks.Lock("boiler").Owner; owner != cellar {
				t.Fatalf("round %d: %q has the lock", round, owner)
			}
		})
	}
}
