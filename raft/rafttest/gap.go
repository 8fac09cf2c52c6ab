package rafttest

import "github.com/edgeraft/edgeraft/raft"

// gapSeed gives the roll call and the reports of connections their own random stream.
const gapSeed = 0x676170

// rareHeartbeatTicks is the heartbeat of runs with a roll call. Package server allows no longer one for
// ElectionTicks.
const rareHeartbeatTicks = ElectionTicks * 10 / 24

// heartbeat returns Config.HeartbeatTicks.
func (p profile) heartbeat() int {
	if p.rollCall > 0 {
		return rareHeartbeatTicks
	}
	return HeartbeatTicks
}

// planReconnects tells nodes that the connection to another one is back: soon after a cut or a crash has ended,
// and falsely at random. broken has the connections that were down at the previous look.
func (c *campaign) planReconnects(rng *Rand, broken map[link]bool) {
	c.clock.after(rng.Between(1, 4*Tick), func() {
		if c.ending {
			return
		}
		for i, n := range c.Nodes {
			for j, peer := range c.Nodes {
				l := link{i, j}
				was := broken[l]
				broken[l] = c.Net.cut[l] || c.Net.cut[link{j, i}] || !n.Up() || !peer.Up()
				if i != j && ((was && !broken[l]) || rng.Chance(30)) {
					c.input(n, "hears that "+peer.String()+" is connected", func(core *raft.Core) { core.Reconnected(peer.ID) })
				}
			}
		}
		c.planReconnects(rng, broken)
	})
}
