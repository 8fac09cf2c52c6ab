package rafttest

import "testing"

func runLocks(seed uint64, events int) Result {
	stats, v := RunLocks(seed, events)
	return Result{Seed: seed, Violation: v, Locks: stats}
}

// TestLocks runs many seeds of clusters with locks (RunLocks).
//
//	go test ./raft/rafttest -run 'Locks$' -seed 17
//	go test ./raft/rafttest -run 'Locks$' -seeds 100000
func TestLocks(t *testing.T) {
	if *oneSeed != 0 {
		res := runLocks(*oneSeed, *traced)
		t.Logf("%+v", res.Locks)
		if res.Violation != nil {
			t.Fatal(res.Violation)
		}
		return
	}
	seeds := *seedCount
	if seeds == defaultSeeds {
		seeds = defaultLocks
	}
	var total LockStats
	failures := 0
	for res := range runSeeds(seeds, runLocks) {
		total.add(res.Locks)
		if res.Violation == nil || failures >= 3 && !*all {
			continue
		}
		failures++
		t.Error(res.Violation)
	}
	t.Logf("%d seeds: %+v", seeds, total)
	if seeds >= 100 && (total.Starts < 10*int(seeds) || total.Revoked+total.Unclaimed < int(seeds)/10 || total.Thawed < int(seeds)/10) {
		t.Error("the runs did too little to prove anything")
	}
}
