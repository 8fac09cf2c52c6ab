//go:build planted

package rafttest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

// seedsFile stores a seed that catches each planted bug, which saves the search for one.
const seedsFile = "planted/seeds.json"

// caught describes how the simulator found a bug.
type caught struct {
	first     uint64 // a seed with a violation, 0 for none
	seeds, of int    // seeds with a violation, of all seeds
	by        map[string]int
}

// run returns the function that runs a seed of the campaign for this bug.
func (b bug) run() func(seed uint64, trace int) Result {
	switch {
	case b.foundings:
		return runFounding
	case b.rescues:
		return runRescue
	case b.locks:
		return runLocks
	case b.objects:
		return runObjects
	case b.queues:
		return runQueues
	case b.subscriptions:
		return runSubscriptions
	}
	return run
}

// catch runs seeds with the bug switched on until the bug is found. With -perbug it
// also counts the catching seeds among the first ones.
func catch(b bug, stored catchingSeeds) caught {
	raft.Planted = b.name
	defer func() { raft.Planted = "" }()
	c, run := caught{by: map[string]int{}}, b.run()
	catches := func(seed uint64) bool {
		c.of++
		v := run(seed, 0).Violation
		if v != nil {
			c.seeds++
			c.by[v.Invariant]++
		}
		return v != nil
	}
	c.first = stored.find(b, catches)
	if *perBug > 0 {
		c.seeds = 0
		c.of = 0
		for seed := range *perBug {
			catches(seed + 1)
		}
	}
	return c
}

// invariants returns the names of the violated invariants, the most frequent
// first.
func (c caught) invariants() string {
	var names []string
	for name := range c.by {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int {
		if c.by[a] != c.by[b] {
			return c.by[b] - c.by[a]
		}
		return strings.Compare(a, b)
	})
	return strings.Join(names, ", ")
}

// TestCatch does the work of TestPlanted. It runs in its own build.
func TestCatch(t *testing.T) {
	if *oneSeed != 0 {
		raft.Planted = *oneBug
		run := run
		if bugs := readBugs(t); slices.ContainsFunc(bugs, func(b bug) bool { return b.name == *oneBug }) {
			run = bugs[slices.IndexFunc(bugs, func(b bug) bool { return b.name == *oneBug })].run()
		}
		t.Logf("bug %q, seed %d: %v", *oneBug, *oneSeed, run(*oneSeed, *traced).Violation)
		return
	}
	for _, kind := range []bug{{}, {foundings: true}, {rescues: true}, {locks: true}, {objects: true}, {queues: true}, {subscriptions: true}} {
		kind.seeds = 30
		if c := catch(kind, nil); c.seeds > 0 {
			t.Fatalf("seed %d fails without any bug switched on: %s", c.first, c.invariants())
		}
	}
	stored := readSeeds(t, seedsFile)
	found := catchingSeeds{}
	if *oneBug != "" {
		found = maps.Clone(stored)
	}
	var firsts []int
	table := fmt.Sprintf("%-34s %10s %6s  %s\n", "bug", "seeds", "seed", "caught by")
	for _, b := range readBugs(t) {
		if *oneBug != "" && *oneBug != b.name {
			continue
		}
		if b.scene != "" {
			continue // TestPlanted runs it
		}
		fmt.Println("trying", b.name) // names the bug if it makes the core loop for ever
		c := catch(b, stored)
		table += fmt.Sprintf("%-34s %4d of %3d %6d  %s\n", b.name, c.seeds, c.of, c.first, c.invariants())
		if c.first == 0 {
			t.Errorf("the bug %s is not caught within %d seeds", b.name, b.seeds)
			continue
		}
		found[b.name] = c.first
		firsts = append(firsts, int(c.first))
	}
	slices.Sort(firsts)
	if len(firsts) > 0 {
		table += fmt.Sprintf("%d bugs caught; seeds needed: median %d, most %d", len(firsts), firsts[len(firsts)/2], firsts[len(firsts)-1])
	}
	t.Log("\n" + table)
	if *update {
		found.write(t, seedsFile)
	} else if !maps.Equal(found, stored) {
		t.Logf("%s is outdated, which makes this test slow; run: go test ./raft/rafttest -run Planted -update", seedsFile)
	}
}
