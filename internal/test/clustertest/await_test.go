package clustertest

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

type fake struct{ id, role, follows string }

func (f fake) String() string { return f.id }

func (f fake) AskStatus() (api.Status, error) {
	return api.Status{Node: api.Node{ID: f.id, Role: f.role}, Cluster: api.Cluster{Leader: f.follows}}, nil
}

func TestFindLeader(t *testing.T) {
	for name, c := range map[string]struct {
		devices []fake
		want    int
	}{
		"all agree":          {[]fake{{"a", "follower", "b"}, {"b", "leader", "b"}}, 1},
		"one knows none":     {[]fake{{"a", "follower", ""}, {"b", "leader", "b"}}, -1},
		"two leaders":        {[]fake{{"a", "leader", "a"}, {"b", "leader", "b"}}, -1},
		"the leader is away": {[]fake{{"a", "follower", "c"}, {"b", "follower", "c"}}, -1},
	} {
		if got, err := findLeader(c.devices); got != c.want || (err != nil) != (c.want < 0) {
			t.Errorf("%s: %d, want %d (%v)", name, got, c.want, err)
		}
	}
}

func TestWant(t *testing.T) {
	s := api.Status{
		Cluster: api.Cluster{Leader: "a"}, Answer: api.Answer{Level: api.LevelLook},
		Members: []api.Member{{Role: "voter"}, {Role: "voter"}, {Role: "learner"}},
	}
	for want, met := range map[Want]bool{
		{Voters: 2}: true, {Voters: 2, Members: 3}: true,
		{Voters: 3}: false, {Voters: 2, Members: 2}: false, {Voters: 2, Healthy: true}: false,
	} {
		if err := want.check(s); (err == nil) != met {
			t.Errorf("%+v: %v", want, err)
		}
	}
	s.Cluster.Leader = ""
	if (Want{Voters: 2}).check(s) == nil {
		t.Error("a cluster without a leader passes")
	}
}
