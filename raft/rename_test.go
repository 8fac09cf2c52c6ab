package raft

import "testing"

// A learner that got a vote with its new name would count for the quorum before it has the log.
func TestRenameChangesOnlyTheName(t *testing.T) {
	conf := &Configuration{Members: []Member{{ID: idA, Role: Voter, Name: "old"}, {ID: idB, Role: Learner, Name: "old"}}}
	for _, want := range conf.Members {
		want.Name = "new"
		renamed, err := conf.apply(Change{Kind: Rename, ID: want.ID, Name: want.Name})
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := renamed.Member(want.ID); got != want {
			t.Errorf("the renamed member is %+v, want %+v", got, want)
		}
	}
}
