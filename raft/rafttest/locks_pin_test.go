package rafttest

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/lock"
)

// A revocation that was proposed for an unpinned lock is applied after the pin.
func TestLocksPinBeforeRevocation(t *testing.T) {
	directed(t, 3, 40, asIs, func(w *lockWorld, owner *wrapper, lead *Node) {
		owner.pin.wanted = true
		w.RunUntil(100, func() bool { return owner.pin.relied })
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
		w.RunUntil(100, func() bool { return owner.pin.relied })
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		w.powerOff(owner.n)
		owner.n.Crash()
		owner.n.Start()
		w.RunFor(100)
		program := owner.program
		w.Net.Repair()
		owner.pin.wanted = false
		w.RunFor(150)
		if program == 0 || owner.program != program || locksOf(owner.n).locks.Lock(owner.held.Name).Pin != 0 {
			w.violate("a pinned program runs alone, and through its unpin", "%s", w.holders())
		}
	})
}
