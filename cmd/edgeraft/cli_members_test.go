package main

import (
	"slices"
	"strings"
	"testing"
)

func TestRemoveMemberWithOnlyCopy(t *testing.T) {
	const (
		attic   = "aaaaaaaaaaaaaaaa"
		cellar  = "cccccccccccccccc"
		members = `"members":[{"id":"` + attic + `","name":"attic","state":"alive"},{"id":"` + cellar + `","name":"cellar","state":"alive"}]`
	)
	cluster := answers(map[string]string{
		"GET /v1/members":                       "{" + members + "}",
		"GET /v1/status":                        "{" + members + `,"services":[{"name":"ha","standbys":[{"device":"` + cellar + `"}]}]}`,
		"GET /v1/locks/ha/data":                 `{"id":"x","current":["` + attic + `"],"holder":"` + attic + `"}`,
		"DELETE /v1/members/" + attic:           "{}",
		"DELETE /v1/members/" + cellar:          "{}",
		"POST /v1/members/" + attic + "/stolen": "{}",
	})
	for _, c := range []struct {
		args           string
		warns, removes bool
	}{
		{"attic", true, false},
		{"attic --yes", true, true},
		{"attic --stolen", true, true},
		{"cellar", false, true},
	} {
		agent := serveFake(t, "", cluster)
		got := agent.run(t, "", strings.Fields("members remove "+c.args)...)
		warned := strings.Contains(got.stderr, "attic has the only current copy of the data of ha")
		removed := slices.ContainsFunc(agent.seen(), func(request string) bool { return !strings.HasPrefix(request, "GET") })
		if warned != c.warns || removed != c.removes || (got.code == exitDone) != c.removes {
			t.Errorf("%s: %+v after %q", c.args, got, agent.seen())
		}
	}
}
