package rafttest

import (
	"slices"

	"github.com/edgeraft/edgeraft/raft"
)

// RunLocks runs one seed of a cluster with locks (package app/lock). In the
// first phase there are random faults, and two programs under the same lock must
// never run at the same time. In the second phase there are no faults: each lock
// must be taken in limited time and stay with its owner. In the third phase an
// owner is lost for good, and must be replaced in time.
func RunLocks(seed uint64, trace int) (LockStats, *Violation) {
	w := newLockWorld(seed, trace, lockProfile(NewRand(seed^locksSeed)))
	for _, n := range w.Nodes {
		n.SetClock([]int{900, 1000, 1100, 900 + w.rng.Intn(201)}[w.rng.Intn(4)])
		for _, name := range lockNames {
			for range 1 + w.rng.Intn(2) {
				w.addWrapper(n, name)
			}
		}
	}
	w.setNet()
	w.planFault()
	w.planClient()
	w.planMembership()
	w.trouble()
	w.planPlainRead()
	if w.rng.Chance(400) {
		w.planPin()
		w.checkPins()
	}
	if w.profile.snapshots {
		w.planSnapshot()
	}
	w.RunFor(2 * faultyTicks)
	w.recover()
	for _, p := range w.wrappers {
		p.paused = 0
	}
	w.endPins()
	w.settles()
	w.replacesLeader()
	w.replacesOwner()
	return w.stats, w.Failed()
}

// locksSeed gives runs with locks their own random stream.
const locksSeed = 0x10c5

func lockProfile(rng *Rand) profile {
	p := newProfile(rng)
	p.shop, p.tight, p.tiny, p.skew = false, p.tight && rng.Chance(300), false, 100
	p.piece, p.rate = 0, 0 // snapshots are large
	if p.voters < 3 && rng.Chance(800) {
		p.voters = 3
	}
	return p
}

func newLockWorld(seed uint64, trace int, p profile) *lockWorld {
	return newTimedLockWorld(seed, trace, p, p.config)
}

func newTimedLockWorld(seed uint64, trace int, p profile, config func(*raft.Config)) *lockWorld {
	rng := NewRand(seed ^ locksSeed + 1)
	c := &campaign{rng: rng.Fork(), profile: p, res: Result{Seed: seed}}
	w := &lockWorld{
		campaign: c, rng: rng.Fork(), freezeShare: 500, fastShare: 500, newest: map[string]raft.Index{}, lostAt: map[string]Time{}, boots: map[*Node]uint64{},
		ttl: raft.Time(Tick) * raft.Time(10+rng.Intn(50)), spread: []Time{Tick / 10, Tick}[rng.Intn(2)],
	}
	c.Cluster = New(Options{
		Gathers: gathers(seed),
		Seed:    seed, Voters: p.voters, Blank: p.blank, Config: config, Trace: trace, SnapshotBytes: p.every, App: w.open, Sleepy: p.sleepy,
	})
	w.tracef("profile %+v, TTL %d", p, w.ttl)
	if p.voters == 0 {
		c.found()
	}
	w.backups = [][]byte{locksOf(w.Nodes[0]).Backup()} // all locks are free in this backup
	w.releaseUnclaimed()
	return w
}

// addWrapper starts a wrapper after a short random time.
func (w *lockWorld) addWrapper(n *Node, name string) *wrapper {
	p := &wrapper{w: w, id: len(w.wrappers) + 1, n: n, watchdog: w.rng.Chance(500)}
	p.held.Name = name
	p.freezes = w.rng.Chance(w.freezeShare)
	if p.freezes && w.rng.Chance(w.fastShare) {
		p.asksFor = w.shortLease()
	}
	w.wrappers = append(w.wrappers, p)
	w.clock.after(w.rng.Between(1, 20*Tick), p.start)
	return p
}

// allHeld reports whether exactly one program runs under each lock.
func (w *lockWorld) allHeld() bool {
	running := map[string]int{}
	for _, p := range w.wrappers {
		if p.runs() {
			running[p.held.Name]++
		}
	}
	for _, name := range lockNames {
		if running[name] != 1 {
			return false
		}
	}
	return true
}

// settles checks that all locks are taken, and then stay with their owners.
func (w *lockWorld) settles() {
	ttl := w.ttlTicks() + 1
	bound := lateTicks + 20*ElectionTicks + 4*ttl + 100 + longestBackoff
	if !w.RunUntil(bound, w.allHeld) {
		w.violate("a free lock is taken", "not within %d ticks after the last fault: %s", bound, w.holders())
	}
	w.RunFor(lateTicks + 4*ElectionTicks + 2*ttl)
	w.calm = true
	w.RunUntil(4*ttl+100+longestBackoff, func() bool { return w.allHeld() && !slices.ContainsFunc(w.wrappers, (*wrapper).isLeaving) })
	starts := w.stats.Starts
	w.RunFor(10 * ttl)
	if w.stats.Starts != starts || w.stats.Lost > 0 || !w.allHeld() {
		w.violate("a lock stays with its owner", "%d programs started and %d stopped in a calm cluster: %s", w.stats.Starts-starts, w.stats.Lost, w.holders())
	}
	w.calm = false
}

// replacesLeader checks that a device other than the leader can hold the locks.
func (w *lockWorld) replacesLeader() {
	lead := w.Leader()
	if w.Failed() != nil || lead == nil || len(lead.Status().Config.Members) < 2 || !w.rng.Chance(400) {
		return
	}
	w.tracef("--- no wrapper runs on %v, which leads ---", lead)
	w.endWrappers(lead)
	if bound := 5*w.ttlTicks() + 100; !w.RunUntil(bound, w.allHeld) {
		w.violate("a free lock is taken", "not by another device than the leader: %s", w.holders())
	}
}

// endWrappers ends the wrappers of a device and their programs for good.
func (w *lockWorld) endWrappers(n *Node) {
	w.powerOff(n)
	for _, p := range w.wrappers {
		if p.n == n {
			p.forget()
		}
	}
}

// replacesOwner checks that a lost owner is replaced in time.
func (w *lockWorld) replacesOwner() {
	lead := w.Leader()
	if w.Failed() != nil || lead == nil || lead.Status().Config.Voters() < 3 {
		return
	}
	var owner *Node
	for _, p := range w.wrappers {
		if p.runs() {
			owner = p.n
		}
	}
	if owner == nil {
		return
	}
	w.tracef("--- %v is gone for good ---", owner)
	for _, p := range w.wrappers {
		if p.n == owner && p.runs() {
			w.lostAt[p.held.Name] = w.clock.now
		}
	}
	w.endWrappers(owner)
	owner.Crash()
	bound := (w.ttlTicks()+1+5*ElectionTicks)*12/10 + 30
	if !w.RunUntil(bound, func() bool { return len(w.lostAt) == 0 }) {
		w.violate("an abandoned lock is taken", "not within %d ticks, TTL %d: %s", bound, w.ttl, w.holders())
	}
}
