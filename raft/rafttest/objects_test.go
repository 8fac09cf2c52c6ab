package rafttest

import "testing"

func runObjects(seed uint64, events int) Result {
	stats, v := RunObjects(seed, events)
	return Result{Seed: seed, Violation: v, Objects: stats}
}

// TestObjects runs many seeds of clusters with replicated objects (RunObjects).
//
//	go test ./raft/rafttest -run 'Objects$' -seed 17
//	go test ./raft/rafttest -run 'Objects$' -seeds 100000
func TestObjects(t *testing.T) {
	if *oneSeed != 0 {
		res := runObjects(*oneSeed, *traced)
		t.Logf("%+v", res.Objects)
		if res.Violation != nil {
			t.Fatal(res.Violation)
		}
		return
	}
	seeds := *seedCount
	if seeds == defaultSeeds {
		seeds = defaultObjects
	}
	var total ObjectStats
	failures := 0
	for res := range runSeeds(seeds, runObjects) {
		total.add(res.Objects)
		if res.Violation == nil || failures >= 3 && !*all {
			continue
		}
		failures++
		t.Error(res.Violation)
	}
	t.Logf("%d seeds: %+v", seeds, total)
	frequent := min(total.Acked, total.Repeated, total.Stored, total.Loaded, total.Resumed, total.Marks)
	rare := min(total.Switches, total.Restores, total.Deletes)
	if seeds >= 100 && (frequent < int(seeds) || rare < int(seeds)/10) {
		t.Error("the runs did too little to prove anything")
	}
}
