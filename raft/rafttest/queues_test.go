package rafttest

import "testing"

func runQueues(seed uint64, events int) Result {
	stats, v := RunQueues(seed, events)
	return Result{Seed: seed, Violation: v, Queues: stats}
}

// TestQueues runs many seeds of clusters with a queue (RunQueues).
//
//	go test ./raft/rafttest -run 'Queues$' -seed 17
//	go test ./raft/rafttest -run 'Queues$' -seeds 10000
func TestQueues(t *testing.T) {
	if *oneSeed != 0 {
		if res := runQueues(*oneSeed, *traced); res.Violation != nil {
			t.Fatal(res.Violation)
		}
		return
	}
	seeds := *seedCount
	if seeds == defaultSeeds {
		seeds = defaultQueues
	}
	var total QueueStats
	for res := range runSeeds(seeds, runQueues) {
		total.add(res.Queues)
		if res.Violation != nil && (*all || !t.Failed()) {
			t.Error(res.Violation)
		}
	}
	t.Logf("%d seeds: %+v", seeds, total)
	least := min(total.Acked, total.Repeated, total.Again, total.Overtaken, total.Retried, total.Present,
		total.Beside, total.Scheduled, total.InTime, total.Late, total.Batches, total.BrokenUp)
	if seeds >= 40 && least < int(seeds)/10 {
		t.Error("the runs did too little to prove anything")
	}
}
