package app

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
)

// shortHanded is a device whose cluster cannot raise its level until a member is back.
type shortHanded struct {
	*sensor
	back  atomic.Bool
	tries atomic.Int32
}

func (n *shortHanded) UseLevel(context.Context, int) error {
	n.tries.Add(1)
	if !n.back.Load() {
		return ErrUpgradeNeeded
	}
	return nil
}

func (n *shortHanded) Status(context.Context) (api.Status, error) {
	state := api.MemberSilent
	if n.back.Load() {
		state = api.MemberAlive
	}
	return api.Status{Members: []api.Member{{State: state}}}, nil
}

func TestOutboxWaitsForALevel(t *testing.T) {
	t.Parallel()
	s := newSensor(t, lock.LevelQueues)
	n := &shortHanded{sensor: s}
	s.forwarder.Node = n
	s.hear(true)
	s.put(inOutbox, "a")
	s.drain()
	if reason, _ := s.socket.server.Refusal(); reason != "" {
		t.Errorf("the status shows a refusal: %s", reason)
	}
	n.back.Store(true)
	s.delivers("a")
}

func TestLevelIsTriedWhenAMemberReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := &shortHanded{}
		cluster := newGateway(&Config{Node: n, LeaderSilence: usualSilence}, new(lastRefusal))
		demand := make(chan struct{})
		close(demand)
		go cluster.raiseOnDemand(t.Context(), lock.LevelWorkers, demand, func() {})
		time.Sleep(levelRetry / 2)
		n.back.Store(true)
		time.Sleep(usualSilence)
		if tries := n.tries.Load(); tries != 2 {
			t.Errorf("%d tries, want one before and one after the return", tries)
		}
	})
}
