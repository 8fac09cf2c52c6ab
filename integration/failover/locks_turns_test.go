package failover

import (
	"context"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

func threeAgents(t testing.TB, net *lab.Network) (agents []*harness.Agent, leader *harness.Agent) {
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1)
		a.Start()
		agents = append(agents, a)
	}
	invitation := clustertest.Init(t, agents[0]).Key
	clustertest.Join(t, agents[1], invitation)
	clustertest.Join(t, agents[2], invitation)
	clustertest.AwaitMembers(t, time.Minute*harness.Slowness, agents, clustertest.Want{Voters: 3})
	return agents, clustertest.AwaitLeader(t, time.Minute*harness.Slowness, agents)
}

// useLock acquires a lock, renews it, holds it for a time and releases it.
func useLock(a *harness.Agent, ctx context.Context, hold time.Duration) error {
	l, err := a.Client.AcquireLock(ctx, "x", client.AcquireOptions{Wait: time.Minute})
	for client.Code(err) == api.CodeLockHeld {
		l, err = a.Client.AcquireLock(ctx, "x", client.AcquireOptions{Wait: time.Minute})
	}
	if err != nil {
		return err
	}
	if _, err := a.Client.RenewLock(ctx, "x", l.Token); err != nil {
		return err
	}
	<-time.After(hold)
	return a.Client.ReleaseLock(ctx, "x", l.Token)
}

// A program that takes a lock again as soon as it has released it does not starve another device.
func TestLockIsSharedWithAWaitingDevice(t *testing.T) {
	t.Parallel()
	agents, leader := threeAgents(t, lab.New(t, 3))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute*harness.Slowness)
	defer cancel()
	served := make(chan error, 1)
	for round := 0; len(served) == 0; round++ {
		if round == 5 {
			go func() { served <- useLock(agents[leader.Number%3], ctx, 0) }()
		}
		if err := useLock(leader, ctx, 100*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}
