package rafttest

import "github.com/edgeraft/edgeraft/app/envelope"

// callWith proposes a command on a node, and cancels it after a while. then gets nil
// if the command is not known to be committed. It may send input to a node.
func (c *Cluster) callWith(rng *Rand, n *Node, command []byte, then func(*envelope.Result)) {
	op := c.Propose(n.Index, command)
	answer := func() {
		if op.Outcome != Committed {
			c.clock.after(rng.Between(Tick, 3*Tick), func() { then(nil) })
			return
		}
		r, err := envelope.ParseResult(op.Result)
		if err != nil {
			c.violate("results can be read", "%v: %v", n, err)
		}
		c.clock.after(1, func() { then(&r) })
	}
	if op.Outcome != Open {
		answer()
		return
	}
	op.Then = answer
	c.clock.after(rng.Between(1, timeout*Tick), func() { c.Cancel(op) })
}
