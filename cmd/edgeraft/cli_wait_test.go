package main

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestGoals(t *testing.T) {
	for _, c := range []struct {
		state, leader, level, other string
		member, fine                bool
	}{
		{"member", "a", api.LevelFine, api.MemberAlive, true, true},
		{"member", "a", api.LevelFine, api.MemberRestarting, true, false},
		{"member", "a", api.LevelWait, api.MemberSilent, true, false},
		{"member", "", api.LevelFine, api.MemberAlive, false, false},
		{"removed", "a", api.LevelFine, api.MemberAlive, false, false},
	} {
		s := api.Status{
			Node: api.Node{State: c.state}, Cluster: api.Cluster{Leader: c.leader},
			Answer: api.Answer{Level: c.level}, Members: []api.Member{{State: c.other}},
		}
		for g, want := range map[goal]bool{goalMember: c.member, goalFine: c.fine} {
			if err := g.obstacleIn(s); (err == nil) != want {
				t.Errorf("%+v, %s: %v", c, g, err)
			}
		}
	}
}
