package rafttest

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// renameSeed gives renames their own random stream.
const renameSeed = 0x6e616d65

// planRenames lets any node request a new name for any device, also for one that is no member.
func (c *campaign) planRenames(rng *Rand) {
	c.clock.after(rng.Between(Tick, 60*Tick), func() {
		if c.ending {
			return
		}
		who := c.Nodes[rng.Intn(len(c.Nodes))]
		change := raft.Change{Kind: raft.Rename, ID: who.ID, Name: fmt.Sprint("name", rng.Intn(100))}
		c.ops = append(c.ops, c.RequestChange(rng.Intn(len(c.Nodes)), change))
		c.planRenames(rng)
	})
}

// rename checks that the entry of a rename changes one name and nothing else. The log of n ends before e.
func (k *checker) rename(n *Node, e raft.Entry) {
	change := k.changes[e.ID]
	if change.Kind != raft.Rename {
		return
	}
	before := n.log.entries[n.log.config-1].Config.Members
	want := slices.Clone(before)
	for i := range want {
		if want[i].ID == change.ID {
			want[i].Name = change.Name
		}
	}
	if !slices.Equal(e.Config.Members, want) {
		k.c.violate("a rename changes only the name", "%v makes %v of %v by %+v", n, e.Config.Members, before, change)
	}
}
