package rafttest

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// stall pauses the agent of p, or p itself, at once. The device may also be cut
// off from the leader soon after.
func (w *lockWorld) stall(p *wrapper, permille int) {
	if w.ending || !w.rng.Chance(permille) {
		return
	}
	d := w.rng.Between(1, Time(w.ttl)*12/10)
	if w.rng.Chance(700) {
		p.n.paused = w.clock.now + d
	} else {
		p.paused = w.clock.now + d
	}
	w.tracef("%v stalls for %d", p, d)
	if lead := w.Leader(); lead != nil && lead != p.n && w.rng.Chance(500) {
		w.clock.after(w.rng.Between(1, Tick), func() {
			if !w.ending {
				w.Net.Cut(p.n.Index, lead.Index)
				w.After(2*w.ttlTicks(), w.mend)
			}
		})
	}
}

// ttlTicks returns the TTL in ticks.
func (w *lockWorld) ttlTicks() int { return int(w.ttl / raft.Time(Tick)) }

// during plans a function call that is skipped if the faulty phase is over.
func (w *lockWorld) during(ticks int, do func()) {
	w.After(ticks, func() {
		if !w.ending {
			do()
		}
	})
}

// trouble causes faults that are critical for locks and rare by chance, most of
// them for an owner.
func (w *lockWorld) trouble() {
	w.clock.after(w.rng.Between(Tick, 40*Tick), func() {
		if w.ending {
			return
		}
		w.trouble()
		p := w.wrappers[w.rng.Intn(len(w.wrappers))]
		for _, o := range w.wrappers {
			if o.program != 0 && w.rng.Chance(600) {
				p = o
			}
		}
		lead := w.Leader()
		if d := w.rng.Intn(14); d < 6 || lead == nil || lead == p.n {
			w.harmDevice(p, d)
		} else {
			w.harmLink(p, lead, d)
		}
	})
}

// planPlainRead mixes reads that renew nothing with the renewals. The campaign's
// other reads count as renewals.
func (w *lockWorld) planPlainRead() {
	w.during(1+w.rng.Intn(4), func() {
		w.read(w.rng.Intn(len(w.Nodes)), (*raft.Core).PlainRead)
		w.planPlainRead()
	})
}

// harmDevice causes a fault on one device.
func (w *lockWorld) harmDevice(p *wrapper, kind int) {
	switch kind {
	case 0:
		if p.loop != nil && w.rng.Chance(500) {
			w.tracef("%v gets SIGTERM", p)
			p.after(0, p.loop.stop)
			return
		}
		p.kill()
	case 1, 2:
		d := w.rng.Between(1, Time(2*w.ttl))
		w.tracef("%v is stopped for %d", p, d)
		p.paused = w.clock.now + d
	case 3:
		w.tracef("%v loses its power", p.n)
		w.powerOff(p.n)
		p.n.Crash()
		w.After(w.rng.Intn(20), p.n.Start)
	case 4:
		if w.rng.Chance(300) {
			w.clone(p.n)
			return
		}
		w.tracef("the agent of %v restarts", p.n)
		p.n.Crash()
		w.After(w.rng.Intn(4), p.n.Start)
	case 5:
		w.restoreBackup(p.n)
	}
}

// clone starts a copy of a device's card, with the same boot ID or another one.
// The copy takes the place of the agent, and the programs of the original run on.
func (w *lockWorld) clone(n *Node) {
	w.tracef("a clone replaces %v", n)
	w.boots[n] += uint64(w.rng.Intn(2))
	for _, p := range w.wrappers {
		if p.n == n && p.held.Token != 0 {
			p.stranded = true
		}
	}
	n.Crash()
	n.Start()
}

// harmLink disturbs the link between an owner and the leader, for about a TTL.
func (w *lockWorld) harmLink(p *wrapper, lead *Node, kind int) {
	ttl := w.ttlTicks()
	switch kind {
	case 6, 7:
		w.tracef("%v is silent for about a TTL, while disks hang", p.n)
		w.Net.Cut(p.n.Index, lead.Index)
		for _, o := range w.Nodes {
			if o != lead && w.rng.Chance(600) {
				w.during(max(ttl-5, 0), o.Disk.Stick)
				w.during(ttl+w.rng.Intn(ttl+1), o.Disk.Unstick)
			}
		}
		w.during(ttl-2+w.rng.Intn(10), func() { delete(w.Net.cut, link{p.n.Index, lead.Index}) })
	case 8:
		w.tracef("%v goes just before it takes a lock away", lead)
		w.Net.Cut(p.n.Index, lead.Index)
		w.during(max(ttl-3, 0)+w.rng.Intn(6), func() {
			w.splitOff(lead)
			w.After(w.rng.Intn(6*ElectionTicks), w.mend)
		})
	case 9, 10:
		w.tracef("%v, which leads, stalls for longer than a TTL", lead)
		lead.Pause(ttl + 1 + w.rng.Intn(ttl))
	case 11, 12:
		w.tracef("an answer comes late, and %v is not heard any more", p.n)
		w.Net.Late, w.Net.MaxLate = 800, Time(w.ttl)*5/4
		w.during(1+w.rng.Intn(ttl/3+1), func() {
			w.Net.Cut(p.n.Index, lead.Index)
			w.After(ttl+w.rng.Intn(ttl), w.mend)
		})
	case 13:
		if !w.profile.churn {
			return
		}
		w.tracef("%v is to be removed, and disks hang", p.n)
		w.ops = append(w.ops, w.RequestChange(lead.Index, raft.Change{Kind: raft.Remove, ID: p.n.ID}))
		for _, o := range w.Nodes {
			if o != lead {
				o.Disk.Stick()
				w.during(ttl+w.rng.Intn(6), o.Disk.Unstick)
			}
		}
	}
}

// restoreBackup replaces the current state by an earlier one, or saves the
// current state for later.
func (w *lockWorld) restoreBackup(n *Node) {
	if n.core == nil || n.paused > w.clock.now {
		return
	}
	if len(w.backups) == 0 || w.rng.Chance(300) {
		w.backups = append(w.backups, locksOf(n).Backup())
		return
	}
	state := w.backups[w.rng.Intn(len(w.backups))]
	plan := envelope.RestorePlan{Size: len(state)}
	binary.BigEndian.PutUint64(plan.ID[:], uint64(w.clock.now)+1)
	w.tracef("%v restores a backup", n)
	w.stats.Restores++
	for _, command := range [][]byte{plan.Begin(), plan.Piece(0, state), plan.Commit(sha256.Sum256(state))} {
		w.Propose(n.Index, command)
	}
}
