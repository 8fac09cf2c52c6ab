package rafttest

import (
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

// second is in ticks, with the agent's default timing.
const second = 20

// steady runs a program with the agent's default timing and TTL, and calls harm.
func steady(t *testing.T, seeds uint64, harm func(w *lockWorld, owner *wrapper)) {
	t.Helper()
	if *seedCount != defaultSeeds {
		seeds = *seedCount
	}
	steadyExactly(t, seeds, harm)
}

// steadyExactly ignores -seeds and -short, for a test that counts outcomes.
func steadyExactly(t *testing.T, seeds uint64, harm func(w *lockWorld, owner *wrapper)) {
	t.Helper()
	for seed := range seeds {
		w := newTimedLockWorld(seed, 0, profile{voters: 3, sleepy: true}, func(cfg *raft.Config) {
			cfg.HeartbeatTicks = second / 2
			cfg.ElectionTicks = second * 12 / 10
			cfg.StallTicks = 0
		})
		w.ending = true
		w.calm = true
		w.ttl = raft.Time(10 * second * Tick)
		w.freezeShare = 0
		owner := w.addWrapper(w.Nodes[seed%3], lockNames[0])
		w.RunFor(10*second + w.rng.Intn(3*second))
		if owner.program == 0 {
			t.Fatalf("seed %d: no program runs", seed)
		}
		harm(w, owner)
		if v := w.Failed(); v != nil {
			t.Errorf("seed %d: %s: %s", seed, v.Invariant, v.What)
		}
	}
}

func (w *lockWorld) slowCards() {
	for _, n := range w.Nodes {
		n.Disk.MinDelay = second * Tick
		n.Disk.MaxDelay = second * Tick
	}
}

func TestNoNeedlessStop(t *testing.T) {
	faults := map[string]func(w *lockWorld, owner *wrapper){
		"cards of a majority stall": func(w *lockWorld, _ *wrapper) {
			spared := w.rng.Intn(4)
			for _, n := range w.Nodes {
				if n.Index != spared {
					n.Disk.Stick()
				}
			}
			w.Propose(0, nil)
			w.RunFor(15 * second)
			w.unstick()
		},
		"a fifth of the packets is lost": func(w *lockWorld, _ *wrapper) {
			w.Net.Loss = 200
			w.RunFor(300 * second)
		},
		"the switch is away": func(w *lockWorld, _ *wrapper) {
			w.Net.Partition(len(w.Nodes))
			w.RunFor(4 * second)
			w.Net.Repair()
		},
		"the leader dies on slow cards": func(w *lockWorld, owner *wrapper) {
			if lead := w.Leader(); lead == owner.n {
				_ = w.Transfer(lead.Index, -1)
				w.RunFor(2 * second)
			}
			w.slowCards()
			w.Leader().Crash()
		},
		"the agent restarts on slow cards": func(w *lockWorld, owner *wrapper) {
			w.slowCards()
			owner.n.Crash()
			w.RunFor(3 * second) // opening the log takes three flushes
			owner.n.Start()
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			steady(t, 24, func(w *lockWorld, owner *wrapper) {
				program := owner.program
				fault(w, owner)
				w.RunFor(15 * second)
				if owner.program != program {
					w.violate("a healthy program runs on", "it was stopped")
				}
			})
		})
	}
}

// The wrapper is dead, and the agent never lives long enough to release its lock.
func TestPlainReadsKeepNoLockAlive(t *testing.T) {
	steady(t, 12, func(w *lockWorld, owner *wrapper) {
		standby := w.addWrapper(w.Nodes[(owner.n.Index+1)%3], owner.held.Name)
		w.endWrappers(owner.n)
		for i := range 14 {
			if i%8 == 0 {
				owner.n.Crash()
				w.After(second, owner.n.Start)
			}
			w.read(owner.n.Index, (*raft.Core).PlainRead)
			w.RunFor(second)
		}
		if standby.program == 0 {
			w.violate("an abandoned lock is taken", "%s", w.holders())
		}
	})
}
