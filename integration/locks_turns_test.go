package integration

import (
	"context"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

func threeAgents(t testing.TB, net *lab.Network) (agents []*agent, leader *agent) {
	for i := range 3 {
		a := newAgent(t, net, i+1)
		a.start()
		agents = append(agents, a)
	}
	invitation := clustertest.Init(t, agents[0]).Key
	clustertest.Join(t, agents[1], invitation)
	clustertest.Join(t, agents[2], invitation)
	clustertest.AwaitMembers(t, time.Minute*slowness, agents, clustertest.Want{Voters: 3})
	return agents, clustertest.AwaitLeader(t, time.Minute*slowness, agents)
}

// useLock acquires a lock, renews it, holds it for a time and releases it.
func (a *agent) useLock(ctx context.Context, hold time.Duration) error {
	l, err := a.client.AcquireLock(ctx, "x", client.AcquireOptions{Wait: time.Minute})
	for client.Code(err) == api.CodeLockHeld {
		l, err = a.client.AcquireLock(ctx, "x", client.AcquireOptions{Wait: time.Minute})
	}
	if err != nil {
		return err
	}
	if _, err := a.client.RenewLock(ctx, "x", l.Token); err != nil {
		return err
	}
	<-time.After(hold)
	return a.client.ReleaseLock(ctx, "x", l.Token)
}

// A program that takes a lock again as soon as it has released it does not starve another device.
func TestLockIsSharedWithAWaitingDevice(t *testing.T) {
	t.Parallel()
	agents, leader := threeAgents(t, lab.New(t, 3))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute*slowness)
	defer cancel()
	served := make(chan error, 1)
	for round := 0; len(served) == 0; round++ {
		if round == 5 {
			go func() { served <- agents[leader.i%3].useLock(ctx, 0) }()
		}
		if err := leader.useLock(ctx, 100*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}
