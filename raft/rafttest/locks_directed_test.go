package rafttest

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// Directed tests. Each one creates the situation in which one rule of package
// app/lock matters, at many different moments. Each planted bug names the test
// that must fail (planted/lock.txt).

// directed creates a cluster in which a device other than the leader owns a
// lock. Then it calls harm, which causes the faults. It stops at the first
// violation.
func directed(t *testing.T, voters, ttlTicks int, prepare func(*lockWorld), harm func(w *lockWorld, owner *wrapper, lead *Node)) {
	t.Helper()
	run := func(seed uint64, events int) (v *Violation, harmed bool) {
		w := newLockWorld(seed, events, profile{voters: voters})
		w.ending, w.calm = true, true // no other faults
		w.ttl, w.spread = raft.Time(ttlTicks)*raft.Time(Tick), Tick/10
		prepare(w)
		for _, n := range w.Nodes {
			w.addWrapper(n, lockNames[0])
		}
		w.RunFor(300 + w.rng.Intn(100))
		lead, owner := w.Leader(), (*wrapper)(nil)
		for _, p := range w.wrappers {
			if p.runs() {
				owner = p
			}
		}
		if owner == nil || lead == nil || owner.n == lead {
			return nil, false
		}
		w.calm = false
		harm(w, owner, lead)
		return w.Failed(), true
	}
	runs := 0
	for seed := uint64(1); seed <= shortened(directedRuns); seed++ {
		v, harmed := run(seed, 0)
		if v != nil {
			v, _ = run(seed, *traced) // a trace doubles the time of a run
			t.Fatal(v)
		}
		if harmed {
			runs++
		}
	}
	if runs < int(shortened(directedRuns))/3 {
		t.Errorf("only %d of %d runs had an owner beside the leader", runs, directedRuns)
	}
}

func asIs(*lockWorld) {}

// noneFreezes also rules out short leases, so that each renewal counts for a TTL.
func noneFreezes(w *lockWorld) { w.freezeShare = 0 }

// renewForever replaces the wrapper with a client of the socket that goes on asking after any silence, and only looks
// at the answers. While its agent does not restart, the rules of the leader alone must be safe for such a client.
func (p *wrapper) renewForever() {
	p.run++
	p.loop = nil
	p.ended("the test")
	held := p.held
	var renew func()
	renew = func() {
		asked := p.clock()
		answered := func(holds bool) {
			if holds {
				p.ownUntil(lock.NewTenure(asked, p.w.ttl).Deadline())
			}
		}
		p.call(func(_ *lockDevice, reply func(func())) {
			p.w.renew(p, held, func(holds bool) { reply(func() { answered(holds) }) })
		})
		p.after(p.n.real(p.w.ttl/lock.RenewalsPerTTL), renew)
	}
	renew()
}

// A leader that is cut off from all other nodes proposes to revoke a lock. The
// owner renews the lock with the next leader. When the old leader returns, it
// forwards its proposal to the new one.
func TestLocksReplacedLeader(t *testing.T) {
	directed(t, 5, 40, noneFreezes, func(w *lockWorld, owner *wrapper, lead *Node) {
		owner.renewForever()
		w.Net.Cut(owner.n.Index, lead.Index)
		w.RunFor(w.ttlTicks() * 3 / 4)
		w.Net.Isolate(len(w.Nodes), lead.Index)
		w.RunFor(40 + w.rng.Intn(20))
		w.Net.Repair()
		w.RunFor(100)
	})
}

// The next leader has not heard the old one for more than a TTL. The owner
// renewed its lock with the old leader, and both are cut off.
func TestLocksLastHeard(t *testing.T) {
	directed(t, 5, 60, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		next := w.Nodes[w.rng.Intn(len(w.Nodes))]
		if next == lead || next == owner.n {
			return
		}
		w.Net.Cut(lead.Index, next.Index)
		w.RunFor(w.ttlTicks() + 10 + w.rng.Intn(20))
		w.Net.Isolate(len(w.Nodes), lead.Index)
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		w.RunFor(100)
	})
}

// silence cuts the owner off from the leader until the leader has proposed to
// revoke the lock. The proposal is not committed, because disks hang.
func (w *lockWorld) silence(owner *wrapper, lead *Node) {
	w.Net.Cut(owner.n.Index, lead.Index)
	w.RunFor(w.ttlTicks() * 3 / 4)
	for _, o := range w.Nodes {
		if o != lead {
			o.Disk.Stick()
		}
	}
	w.RunUntil(w.ttlTicks(), func() bool { return len(lead.revocations) > 0 })
}

func (w *lockWorld) unstick() {
	for _, o := range w.Nodes {
		o.Disk.Unstick()
	}
}

// A leader hands over, and leads again after more than a TTL.
func TestLocksLeaderReturns(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		_ = w.Transfer(lead.Index, owner.n.Index)
		w.RunFor(45 + w.rng.Intn(20))
		_ = w.Transfer(owner.n.Index, lead.Index)
		w.RunFor(100)
	})
}

// The owner's device is removed. Disks hang, so the removal is not committed for
// a TTL.
func TestLocksRemovedOwner(t *testing.T) {
	directed(t, 5, 20, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		w.RequestChange(lead.Index, raft.Change{Kind: raft.Demote, ID: owner.n.ID})
		w.RunFor(40)
		w.RequestChange(lead.Index, raft.Change{Kind: raft.Remove, ID: owner.n.ID})
		for _, o := range w.Nodes {
			if o != lead {
				o.Disk.Stick()
			}
		}
		w.RunFor(21 + w.rng.Intn(10))
		w.unstick()
		w.RunFor(100)
	})
}

// The owner's device is removed. Another device takes the lock.
func TestLocksOfRemoved(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		program := w.programs
		w.RequestChange(lead.Index, raft.Change{Kind: raft.Remove, ID: owner.n.ID})
		if !w.RunUntil(100, func() bool { return w.programs > program }) {
			w.violate("the lock of a removed device is taken", "not within 100 ticks: %s", w.holders())
		}
	})
}

// All agents are upgraded, one after the other. The program continues to run.
func TestLocksDuringUpgrade(t *testing.T) {
	directed(t, 3, 60, asIs, func(w *lockWorld, owner *wrapper, _ *Node) {
		program := owner.program
		for _, n := range w.Nodes {
			if n == w.Leader() {
				_ = w.Transfer(n.Index, -1)
				w.RunFor(5)
			}
			n.Crash()
			w.RunFor(w.rng.Intn(10))
			n.Start()
			w.RunFor(60)
		}
		if owner.program != program {
			w.violate("an upgrade stops no program", "%s", w.holders())
		}
	})
}

// The owner is silent for a TTL, and is heard again before the release is
// committed.
func TestLocksReadDuringRelease(t *testing.T) {
	directed(t, 5, 40, noneFreezes, func(w *lockWorld, owner *wrapper, lead *Node) {
		owner.renewForever()
		w.silence(owner, lead)
		w.Net.Repair()
		w.RunFor(2 + w.rng.Intn(20))
		w.unstick()
		w.RunFor(100)
	})
}

// The wrapper was stopped, so it gets its first answer late. Then its device is
// cut off.
func TestLocksLateAnswer(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		owner.loop.stop()
		var next *wrapper
		w.RunUntil(100, func() bool {
			for _, p := range w.wrappers {
				if p.held.Token != 0 && p != owner && len(w.OpenReads(p.n.Index)) > 0 {
					next = p
				}
			}
			return next != nil
		})
		if next == nil || next.n == lead {
			return
		}
		next.paused = w.clock.now + Time(w.ttl)*7/10
		w.RunFor(3)
		w.Net.Isolate(len(w.Nodes), next.n.Index)
		w.RunFor(100)
	})
}

// An owner with a slow clock is cut off from a leader with a fast clock. Each
// clock is wrong by 10 %.
func TestLocksClocks(t *testing.T) {
	clocks := func(w *lockWorld) {
		for _, n := range w.Nodes {
			n.SetClock(900 + 200*w.rng.Intn(2))
		}
	}
	directed(t, 3, 100, clocks, func(w *lockWorld, owner *wrapper, _ *Node) {
		owner.stubborn = true
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		w.RunFor(250)
	})
}

// A clone of the owner starts, and may become the leader. It reads all the time,
// so its device is never silent.
func TestLocksClone(t *testing.T) {
	directed(t, 3, 60, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		program := w.programs
		owner.stubborn = true
		w.clone(owner.n)
		w.RunFor(5)
		if w.rng.Chance(500) {
			_ = w.Transfer(lead.Index, owner.n.Index)
		}
		for range 18 {
			w.Read(owner.n.Index)
			w.RunFor(10)
		}
		if w.programs == program {
			w.violate("an inherited lock expires", "not within three TTLs: %s", w.holders())
		}
	})
}
