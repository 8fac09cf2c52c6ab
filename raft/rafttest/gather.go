package rafttest

import "github.com/edgeraft/edgeraft/raft"

// gathers chooses the runs in which leaders hold back commands, as package server makes them do with slow disks.
func gathers(seed uint64) bool { return seed%5 == 0 }

// gather lets a leader with uncommitted entries hold back further ones for up to a tick. The times are random, so
// they cover whatever a driver may decide.
func (c *Cluster) gather(n *Node) {
	if !c.opts.Gathers || n.gathering == n.core {
		return
	}
	if backlog, leads := n.core.Backlog(); !leads || backlog.Last == backlog.Commit {
		return
	}
	n.core.Gather()
	n.gathering = n.core
	c.clock.at(c.clock.now+1+Time(n.rng.Intn(int(Tick))), func() {
		c.input(n, "", func(core *raft.Core) {
			core.Release()
			n.gathering = nil
		})
	})
}
