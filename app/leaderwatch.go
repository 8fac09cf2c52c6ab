package app

import (
	"context"
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// usualSilence is the default of Config.LeaderSilence.
	usualSilence = 2400 * time.Millisecond
	// barrierPause is the wait after a read that failed.
	barrierPause = 100 * time.Millisecond
)

// leaderNews tells a stream whether the state of this device is current.
type leaderNews struct {
	// confirmed means that a linearizable read has just ended. If confirmed is false and err is nil, the device hears
	// no leader.
	confirmed bool
	// err is set if no leader will ever answer.
	err error
}

// watchLeader reports in turn that a leader has confirmed the state and that the device has lost its leader, until ctx
// ends. Between a confirmation and the next loss it sends nothing over the network.
func (g *gateway) watchLeader(ctx context.Context) <-chan leaderNews {
	news := make(chan leaderNews)
	tell := func(n leaderNews) bool {
		select {
		case news <- n:
			return n.err == nil
		case <-ctx.Done():
			return false
		}
	}
	go func() {
		for began, lost := time.Now(), false; ctx.Err() == nil; {
			err := g.confirm(ctx)
			switch {
			case err == nil:
				if lost = tell(leaderNews{confirmed: true}) && g.awaitSilence(ctx) && tell(leaderNews{}); !lost {
					return
				}
			case errors.Is(err, raft.ErrRemoved):
				tell(leaderNews{err: err})
				return
			case !lost && time.Since(began) >= g.LeaderSilence:
				lost = tell(leaderNews{})
			default:
				clock.Sleep(ctx, barrierPause)
			}
		}
	}()
	return news
}

// hearsNoLeader reports whether no leader has been heard for LeaderSilence, or none since the agent started.
func (g *gateway) hearsNoLeader() bool {
	ago, heard := g.Node.LeaderContact()
	return !heard || ago >= g.LeaderSilence
}

// knowsNoLeader is hearsNoLeader, and is also true as soon as the device has given its leader up.
func (g *gateway) knowsNoLeader(ctx context.Context) bool {
	if g.hearsNoLeader() {
		return true
	}
	status, err := g.Node.Status(ctx)
	return err != nil || status.Cluster.Leader == ""
}

// confirm waits for a linearizable read, for a limited time.
func (g *gateway) confirm(ctx context.Context) error {
	// A device that is catching up needs longer for a read than it takes to notice a lost leader.
	timeout := g.LeaderSilence
	if !g.hearsNoLeader() {
		timeout = max(timeout, callTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// The leader may be lost during that longer wait.
	go func() {
		if g.awaitSilence(ctx) {
			cancel()
		}
	}()
	return g.Node.Barrier(ctx)
}

// awaitSilence waits until no leader has been heard for LeaderSilence. It returns false if ctx ends first.
func (g *gateway) awaitSilence(ctx context.Context) bool {
	for wait := g.LeaderSilence; clock.Sleep(ctx, wait); {
		ago, _ := g.Node.LeaderContact()
		if wait = g.LeaderSilence - ago; wait <= 0 {
			return true
		}
	}
	return false
}
