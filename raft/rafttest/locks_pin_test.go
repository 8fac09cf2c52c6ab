package rafttest

import (
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// A revocation that was proposed for an unpinned lock is applied after the pin.
func TestLocksPinBeforeRevocation(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		owner.pin.wanted = true
		w.RunUntil(100, owner.reliesOnPin)
		command, err := lock.Release(lead.Status().Term, owner.held)
		w.proposeLock(lead, command, err)
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		w.RunFor(100)
	})
}

func TestLocksPinOutlastsAReboot(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, _ *Node) {
		w.calm = true // no program ends by itself
		owner.pin.wanted = true
		w.RunUntil(100, owner.reliesOnPin)
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		w.powerOff(owner.n)
		owner.n.Crash()
		owner.n.Start()
		w.RunFor(140) // it asks the cluster for two TTLs
		program := owner.program
		w.Net.Repair()
		owner.pin.wanted = false
		w.RunFor(150)
		if program == 0 || owner.program != program || locksOf(owner.n).locks.Lock(owner.held.Name).Pin != 0 {
			w.violate("a pinned program runs alone, and through its unpin", "%s", w.holders())
		}
	})
}

// The removed device may not know of its removal, and still run the program.
func TestLocksPinOutlastsARemoval(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		w.calm = true // no program ends by itself
		owner.pin.wanted = true
		w.RunUntil(100, owner.reliesOnPin)
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		w.RequestChange(lead.Index, raft.Change{Kind: raft.Remove, ID: owner.n.ID})
		w.RunFor(100)
		w.endPins()
		runs := func(p *wrapper) bool { return p.program != 0 }
		if !w.RunUntil(250, func() bool { return !runs(owner) && slices.ContainsFunc(w.wrappers, runs) }) {
			w.violate("a person can free the lock of a removed device", "%s", w.holders())
		}
	})
}
