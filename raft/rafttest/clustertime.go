package rafttest

import "github.com/edgeraft/edgeraft/raft"

// timeChecker checks that cluster time never runs ahead. Between two entries of
// a log, it may advance by at most the real time between their appends, as
// measured by the fastest clock. So no key expires too early. Outages do not count,
// so no key expires while its owner cannot renew it.
type timeChecker struct {
	appended map[logPoint]instant // at which a leader appended each entry
	fastest  Time                 // shortest tick of any node
	holdover Time                 // longest raft.Config.Holdover of any node
	heard    map[contact]Time     // time at which a node last handled a message of another one
	quorum   instant              // at which a leader last had a quorum
}

// instant is a virtual time, and how much time a leader may have counted until then.
type instant struct{ at, counted Time }

type contact struct{ to, from raft.NodeID }

// leaderHoldovers is the time that a leader may count without a quorum, in holdovers:
// one holdover, which takes longer on a slow clock. A follower adds one holdover to
// the clock that it has heard, and keeps it when it is elected.
const leaderHoldovers = 2

// instant returns the instant of a time that is not before the last quorum.
func (t *timeChecker) instant(now Time) instant {
	return instant{now, t.quorum.counted + min(now-t.quorum.at, leaderHoldovers*t.holdover)}
}

// most returns the greatest difference of two readings of a clock that are d apart.
func (t *timeChecker) most(d Time) raft.Time { return raft.Time(d*Tick/t.fastest) + 1 }

// noteQuorum notes a leader that was just elected, or that a majority has reached
// within a holdover.
func (k *checker) noteQuorum(n *Node, s raft.Status) {
	if s.Role != raft.Leader {
		return
	}
	t, now := &k.times, k.c.clock.now
	reached := 0
	for _, m := range s.Config.Members {
		at, heard := t.heard[contact{n.ID, m.ID}]
		if m.Role == raft.Voter && (m.ID == n.ID || (heard && now-at <= t.holdover)) {
			reached++
		}
	}
	_, known := k.leaders[s.Term]
	if !known || reached >= s.Config.Quorum() {
		t.quorum = t.instant(now)
	}
	if !known {
		t.quorum.counted += t.holdover
	}
}

// advanced checks a cluster time of a node against the entry before it.
func (k *checker) advanced(n *Node, prev raft.Entry, to raft.Time) {
	t := &k.times
	if to < prev.Time {
		k.c.violate("time never goes back", "%v is at %d, and its entry %d is of %d", n, to, prev.Index, prev.Time)
	}
	before, known := t.appended[logPoint{prev.Index, prev.Term}]
	if !known {
		return
	}
	now := t.instant(k.c.clock.now)
	if n.core.Role() != raft.Leader {
		now.counted += t.holdover
	}
	if most := t.most(now.at - before.at); to-prev.Time > most {
		k.c.violate("time never leads", "%v is at %d, %d after its entry %d, and at most %d went by", n, to, to-prev.Time, prev.Index, most)
	}
	if most := t.most(now.counted - before.counted); to-prev.Time > most {
		k.c.violate("time needs a quorum", "%v is at %d, %d after its entry %d, and at most %d went by with a quorum", n, to, to-prev.Time, prev.Index, most)
	}
}

// stamped compares a leader's new entry with the entry before it. If the rules
// hold for each pair of neighbours, they hold for all pairs.
func (k *checker) stamped(n *Node, s raft.Status, e raft.Entry) {
	if s.Role != raft.Leader || e.Term != s.Term || e.Index == 1 {
		return
	}
	k.times.appended[logPoint{e.Index, e.Term}] = k.times.instant(k.c.clock.now)
	k.advanced(n, n.log.entries[e.Index-2], e.Time)
}

// time checks that a node's estimate of cluster time fits its log. A new leader
// starts with this estimate, so it must not run ahead either.
func (k *checker) time(n *Node) {
	if last := n.log.last(); last > 0 {
		k.advanced(n, n.log.entries[last-1], n.core.ClusterTime())
	}
}
