package app

import (
	"context"
	"slices"
)

// startingNode is a Node whose socket answers before the device can serve calls.
type startingNode interface {
	// AwaitStart waits for a device that starts without a person's help. It returns at once on any other device.
	AwaitStart(ctx context.Context) error
	// AwaitFounders waits for a cluster that several devices are founding.
	AwaitFounders(ctx context.Context) error
}

// awaitStart holds back a call that would wait for a leader a moment later. It does so before the
// handler runs, because a handler decides by the members and the state, and a starting device has neither.
func (s *Server) awaitStart(ctx context.Context, e endpoint, req *request) error {
	// A put into the outbox needs only the card.
	if req.query["outbox"] == "true" {
		return nil
	}
	node, starts := s.Node.(startingNode)
	waitsForCluster := slices.Contains(e.params, "timeout") && req.query["consistency"] != "stale"
	// The exempt calls with a timeout are streams. They wait without end, and tell their caller so.
	if !starts || !waitsForCluster || e.exempt {
		return nil
	}
	if err := node.AwaitStart(ctx); err != nil {
		return err
	}
	if !e.keyed {
		return nil
	}
	return node.AwaitFounders(ctx)
}

// replayingNode is a Node whose socket answers before its stored log is applied.
type replayingNode interface {
	// AwaitReplay waits until the state has all entries that the device knows to be committed.
	AwaitReplay(ctx context.Context) error
}

// awaitReplay holds back a stale read, which would otherwise see the device's past states.
func (g *gateway) awaitReplay(ctx context.Context) error {
	if node, replays := g.Node.(replayingNode); replays {
		return node.AwaitReplay(ctx)
	}
	return nil
}
