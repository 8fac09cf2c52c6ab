package rafttest

import "github.com/edgeraft/edgeraft/raft"

// Conditions on which a leader relies. A core that violates one of them rarely
// loses data, so these checks detect the bug at once.

// votes checks that a new leader has a majority of durable votes. A voter that
// is already in a later term can no longer vote for another candidate in this
// one.
func (k *checker) votes(n *Node, s raft.Status) {
	have := 0
	for _, m := range s.Config.Members {
		d := k.c.node(m.ID).Disk.state
		if m.Role == raft.Voter && (d.Term > s.Term || d.Term == s.Term && d.Vote == n.ID) {
			have++
		}
	}
	if have < s.Config.Quorum() {
		k.c.violate("a majority of votes", "%v leads in term %d with %d durable votes of %d voters", n, s.Term, have, s.Config.Voters())
	}
}

// matches checks that the entries that a leader counts as stored on other
// members are durable there, and equal. This holds until a later leader may have
// replaced them.
func (k *checker) matches(n *Node, s raft.Status) {
	for id, p := range s.Peers {
		d := k.c.node(id).Disk
		if d.state.Term > s.Term {
			continue
		}
		vouched := d.vouched(s.Term)
		have, ok := vouched.digest(p.Match)
		if want, known := n.log.digest(p.Match); !ok || known && have != want {
			k.c.violate("what is counted is held", "%v counts %v for entries up to %d; %d are durable there", n, k.c.node(id), p.Match, d.entries.last())
		}
	}
}

// handOver checks that a successor is asked to campaign only when it has the
// whole log (§3.10).
func (k *checker) handOver(n *Node, m raft.Message) {
	last := n.core.Status().Last
	vouched := k.c.node(m.To).Disk.vouched(m.Term)
	if durable := vouched.last(); durable < last {
		k.c.violate("a successor holds the log", "%v hands over to %v at entry %d, and %d are durable there", n, k.c.node(m.To), last, durable)
	}
}

// fewEntries is the number of entries that a learner may lack when it is
// promoted, regardless of their age.
const fewEntries = 64

// promotion checks that a promoted learner has the current configuration and all
// committed entries, except a few or those of the last moment. Commits and
// elections may soon depend on it (§4.2.1).
func (k *checker) promotion(n *Node, s raft.Status, next *raft.Configuration) {
	for _, m := range next.Members {
		d := k.c.node(m.ID).Disk
		if m.Role != raft.Voter || m.ID == n.ID || n.config == nil || n.config.IsVoter(m.ID) || d.state.Term > s.Term {
			continue
		}
		moment := 4 * Time(n.heartbeat) * n.tickLen // one or two heartbeats of the leader, with a margin
		vouched := d.vouched(s.Term)
		last := vouched.last()
		late := last+fewEntries < n.commit && k.when[last]+moment < k.c.clock.now && n.paused+moment < k.c.clock.now
		if last < n.log.config || late {
			k.c.violate("promotion when caught up", "%v promotes %v, which holds %d entries; the configuration is in entry %d, %d are committed", n, k.c.node(m.ID), last, n.log.config, n.commit)
		}
	}
}

// belief is a node's estimate of cluster time in one boot.
type belief struct {
	boot uint64
	time raft.Time
}

// keepsTime checks that cluster time does not go back on a leader. Otherwise
// keys with a TTL would live longer with each new leader.
func (k *checker) keepsTime(n *Node) {
	before, now := k.believed[n], n.core.ClusterTime()
	if before.boot == n.boot && now < before.time {
		k.c.violate("leaders keep time", "%v leads and says that it is %d; it believed %d before", n, now, before.time)
	}
}
