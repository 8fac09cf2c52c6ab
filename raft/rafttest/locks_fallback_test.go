package rafttest

import "testing"

// The holder reboots, and the program is broken on both standbys. Priorities only shorten a random wait, so a standby
// that draws a very short one can still win.
func TestFailingProgramReturnsToWhereItWorked(t *testing.T) {
	t.Parallel()
	detours := func(remembers bool) (percent int) {
		var runs, lost int
		steadyExactly(t, 24, func(w *lockWorld, home *wrapper) {
			w.spread = second * Tick
			w.refuseAfter = Tick / 5
			w.endWrappers(home.n)
			home.n.Crash()
			var standbys []*wrapper
			for _, n := range w.Nodes {
				if n != home.n {
					p := w.addWrapper(n, home.held.Name)
					p.broken = true
					standbys = append(standbys, p)
				}
			}
			tried := map[*wrapper]bool{}
			tries := func() int {
				for _, p := range standbys {
					if p.held.Token != 0 {
						tried[p] = true
					}
				}
				return len(tried)
			}
			if !w.RunUntil(30*second, func() bool { return tries() == 1 }) {
				t.Fatal("no standby takes over")
			}
			w.boots[home.n]++
			home.n.Start()
			home = w.addWrapper(home.n, home.held.Name)
			home.workedLast = remembers
			if !w.RunUntil(120*second, func() bool { return tries() == 2 || home.runs() }) {
				t.Fatal("the lock stays where the program fails")
			}
			runs++
			lost += tries() - 1
		})
		return 100 * lost / runs
	}
	with, without := detours(true), detours(false)
	t.Logf("the second standby gets its turn in %d %% of the runs, and in %d %% without the fact", with, without)
	if with > 10 || without < 30 {
		t.Error("want at most 10 %, and at least 30 %")
	}
}
