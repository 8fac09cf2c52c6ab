package rafttest

import "testing"

func allFreeze(w *lockWorld) {
	w.freezeShare = 1000
	w.fastShare = 0
}

func allFast(w *lockWorld) {
	allFreeze(w)
	w.fastShare = 1000
}

// An owner with a short lease and a slow clock is cut off from a leader with a fast clock.
func TestLocksShortLease(t *testing.T) {
	prepare := func(w *lockWorld) {
		allFast(w)
		for _, n := range w.Nodes {
			n.SetClock(900 + 200*w.rng.Intn(2))
		}
	}
	directed(t, 3, 100, prepare, func(w *lockWorld, owner *wrapper, _ *Node) {
		program := w.programs
		w.calm = true // no program ends by itself
		w.misjudges = true
		w.Net.Isolate(len(w.Nodes), owner.n.Index)
		if !w.RunUntil(w.ttlTicks()/2, func() bool { return w.programs > program }) {
			w.violate("a short lease ends early", "%s", w.holders())
		}
		w.Net.Repair()
		w.RunFor(100)
	})
}

// The wrapper hangs for longer than a TTL, and its agent proposes a release, which waits for the disks. The
// agent restarts, and so forgets the release. Then the wrapper asks again.
func TestLocksLateRenewal(t *testing.T) {
	directed(t, 3, 40, allFreeze, func(w *lockWorld, owner *wrapper, lead *Node) {
		owner.watchdog = false
		w.RunFor(10)
		owner.paused = w.clock.now + Time(w.ttl) + 25*Tick
		for _, n := range w.Nodes {
			if n != lead {
				n.Disk.Stick()
			}
		}
		for range 11 {
			w.Read(owner.n.Index) // the device is not silent
			w.RunFor(5)
		}
		owner.n.Crash()
		owner.n.Disk.Unstick()
		owner.n.Start()
		owner.n.Disk.Stick()
		w.RunFor(15 + w.rng.Intn(10))
		w.unstick()
		w.RunFor(100)
	})
}

func TestFrozenProgramOutlastsFaults(t *testing.T) {
	faults := map[string]func(w *lockWorld, owner *wrapper){
		"the switch is away for a minute": func(w *lockWorld, _ *wrapper) {
			w.Net.Partition(len(w.Nodes))
			w.RunFor(60 * second)
			w.Net.Repair()
		},
		"the switch is away, and the agent restarts": func(w *lockWorld, owner *wrapper) {
			w.Net.Partition(len(w.Nodes))
			w.RunFor(20 * second)
			owner.n.Crash()
			owner.n.Start()
			w.RunFor(5 * second)
			w.Net.Repair()
		},
		"the agent hangs for 7 s": func(w *lockWorld, owner *wrapper) { owner.n.Pause(7 * second) },
		"the wrapper is killed": func(w *lockWorld, owner *wrapper) {
			owner.survivor = owner.held.Token
			owner.restart()
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			steady(t, 24, func(w *lockWorld, owner *wrapper) {
				owner.freezes = true
				owner.watchdog = false
				w.addWrapper(w.Nodes[(owner.n.Index+1)%3], owner.held.Name)
				w.RunFor(2 * second)
				program := owner.program
				fault(w, owner)
				w.RunFor(20 * second)
				if owner.program != program || !owner.runs() {
					w.violate("an outage changes no token", "%s", w.holders())
				}
			})
		})
	}
}
