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
	confirmed bool  // a linearizable read has just ended; otherwise the device hears no leader
	err       error // no leader will ever answer
}

// watchLeader reports when a leader has confirmed the state, when the device has lost its leader, and
// so on in turn, until ctx ends. While a leader is heard it sends nothing over the network.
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

// hearsNoLeader is also true from the start of the agent until it has heard one.
func (g *gateway) hearsNoLeader() bool {
	ago, heard := g.Node.LeaderContact()
	return !heard || ago >= g.LeaderSilence
}

func (g *gateway) confirm(ctx context.Context) error {
	// A device that is catching up needs longer for a read than it takes to notice a lost leader.
	patience := g.LeaderSilence
	if !g.hearsNoLeader() {
		patience = max(patience, callTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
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
