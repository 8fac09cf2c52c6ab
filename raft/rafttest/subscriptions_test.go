package rafttest

import "testing"

func runSubscriptions(seed uint64, events int) Result {
	stats, v := RunSubscriptions(seed, events)
	return Result{Seed: seed, Violation: v, Subscriptions: stats}
}

// TestSubscriptions runs many seeds of clusters with subscribers (RunSubscriptions).
//
//	go test ./raft/rafttest -run 'Subscriptions$' -seed 17
//	go test ./raft/rafttest -run 'Subscriptions$' -seeds 10000
func TestSubscriptions(t *testing.T) {
	if *oneSeed != 0 {
		if res := runSubscriptions(*oneSeed, *traced); res.Violation != nil {
			t.Fatal(res.Violation)
		}
		return
	}
	seeds := *seedCount
	if seeds == defaultSeeds {
		seeds = defaultSubscriptions
	}
	var total SubscriptionStats
	for res := range runSeeds(seeds, runSubscriptions) {
		total.add(res.Subscriptions)
		if res.Violation != nil && (*all || !t.Failed()) {
			t.Error(res.Violation)
		}
	}
	t.Logf("%d seeds: %+v", seeds, total)
	least := min(total.Committed, total.Refused, total.Delivered, total.Again, total.Batches, total.Failures,
		total.Left, total.Returned, total.Overtaken)
	if seeds >= 20 && least < int(seeds)/10 {
		t.Error("the runs did too little to prove anything")
	}
}
