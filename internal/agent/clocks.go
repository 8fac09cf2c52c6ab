package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/raft"
)

// newClocks names the clock after the device and its boot, so deadlines outlast a restart of the agent.
// Without a boot ID, each start has a clock of its own.
func newClocks(a *agent) *stamp.Keeper {
	sum := sha256.Sum256(fmt.Append(nil, a.opened.Identity.ID, cmp.Or(a.platform.Boot, rand.Uint64())))
	own := stamp.Clock(binary.BigEndian.Uint64(sum[:]) | 1)
	now := func() raft.Time { return raft.Time(clock.Uptime().Milliseconds()) }
	return stamp.NewKeeper(own, now, clockPeers{a})
}

// clockPeers implements stamp.Peers.
type clockPeers struct{ agent *agent }

func (p clockPeers) Others(ctx context.Context) (others []raft.NodeID) {
	f, err := p.agent.facts(ctx)
	if err != nil {
		return nil // the agent stops
	}
	for _, m := range f.Status.Members {
		if m.ID != f.Status.Node.ID {
			others = append(others, raft.NodeID(m.ID))
		}
	}
	return others
}

func (p clockPeers) Call(ctx context.Context, to raft.NodeID, question []byte) ([]byte, error) {
	d := p.agent.current()
	if d == nil {
		return nil, p.agent.errNoMembers()
	}
	return d.calls.Call(ctx, to, topicClock, question)
}
