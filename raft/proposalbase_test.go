package raft

import "testing"

func TestDefaultProposalBasesDiffer(t *testing.T) {
	type run struct {
		id     NodeID
		boot   uint64
		random int
	}
	seen := map[uint64]run{}
	for _, r := range []run{{idA, 1, 0}, {idB, 1, 0}, {idA, 2, 0}, {idA, 1, 1}} {
		c, err := New(Config{ID: r.id, Boot: r.boot, ElectionTicks: 10, HeartbeatTicks: 2, Random: func(n int) int { return r.random % n }}, Stored{})
		if err != nil {
			t.Fatal(err)
		}
		block := c.proposals.base >> 32
		if other, taken := seen[block]; taken {
			t.Errorf("the proposal IDs of %+v and %+v overlap", other, r)
		}
		seen[block] = r
	}
}
